// @ts-check
import {Layer, textBox, textWidth} from './drawing.js';
import {LogsView} from './grouplogs.js';
import {MessagesView, drawMessageRates} from './groupmessages.js';
import {NodesView, drawNodeKey, externalPositions} from './groupnodes.js';

/** @import {Scene, SelectHandler} from "./scene.js" */

/** Draws one Raft group: its nodes and the links between them, their messages, and their logs. */
export class GroupView {
  /**
   * @param {SVGElement} svg
   * @param {SelectHandler} onSelect
   */
  constructor(svg, onSelect) {
    this.ring = new NodesView(svg, onSelect);
    this.messages = new MessagesView(svg, this.ring, onSelect);
    this.logs = new LogsView();
    this.logLayer = new Layer(svg);
  }

  hide() {
    for (const layer of [this.ring.links, this.ring.nodes, this.messages.reportedMessages, this.logLayer]) {
      layer.draw(() => {});
    }
    this.messages.messageLayer.replaceChildren();
  }

  /**
   * Draws the scene, and adds to it what other scripts need to draw on top.
   *
   * @param {Scene} scene
   */
  draw(scene) {
    const {ring, messages, logLayer: layer} = this;
    scene.columns = [];
    [ring.links.root, ring.nodes.root, messages.messageLayer, messages.reportedMessages.root].forEach(root => setFontSize(root, scene.layout.ring));
    setFontSize(layer.root, scene.layout.logs);
    ring.draw(scene);
    messages.draw(scene);
    layer.draw(() => {
      scene.hasNoRoles ? drawMessageRates(layer, scene) : this.logs.draw(layer, scene);
      if (scene.layout.nodeKey) {
        drawNodeKey(layer, scene, scene.layout.nodeKey);
      }
      Object.entries(externalPositions(scene.layout)).filter(([name]) => scene.traffic && (name === 'clients' || messages.hasServices))
        .forEach(([name, {x, y}]) => {
          layer.put(name, 'text', {class: 'soft middle', x, y: y + 6}, name);
          scene.obstacles.push(textBox({x, y: y + 6}, textWidth(name, 16), 16));
        });
    });
  }
}

/**
 * Sets the size of all text below an element to that of a part of the layout, or to the stylesheet's sizes if the part has none.
 *
 * @param {SVGElement} element
 * @param {{fontSize?: number}} part
 */
function setFontSize(element, {fontSize}) {
  element.style.setProperty('--size', fontSize ? `${fontSize}px` : '');
  element.classList.toggle('enlarged', !!fontSize);
}
