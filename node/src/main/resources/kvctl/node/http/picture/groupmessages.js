// @ts-check
import {Layer, animateMessage, overlaps, reducedMotion, truncate, termClass, textBox, textWidth} from './drawing.js';
import {externalPositions, lineBetween, pauseSymbol} from './groupnodes.js';
import {INACTIVE_STATES, linkRules} from './scene.js';

/**
 * @import {NodesView} from "./groupnodes.js"
 * @import {Box, Message, Point, PutChild, Scene, SelectHandler} from "./scene.js"
 */

const HEARTBEAT_KEY_MS = 3000;
const FRAME_MS = 100;
const MAX_ANIMATED_MESSAGES = 40;

/** Draws and animates the messages between the nodes of a Raft group. */
export class MessagesView {
  /** @type {Map<string, number>} */
  busyUntil = new Map();
  /** @type {{box: Box, until: number}[]} the labels of animated messages */
  messageLabels = [];
  hasServices = false;
  heartbeatAt = -Infinity;

  /**
   * @param {SVGElement} svg
   * @param {NodesView} ring
   * @param {SelectHandler} onSelect
   */
  constructor(svg, ring, onSelect) {
    this.messageLayer = svg.appendChild(document.createElementNS('http://www.w3.org/2000/svg', 'g'));
    this.reportedMessages = new Layer(svg);
    this.ring = ring;
    this.onSelect = onSelect;
  }

  /** @param {Scene} scene */
  draw(scene) {
    this.reportedMessages.draw(() => this.#drawReportedMessages(this.reportedMessages, scene));
  }

  /**
   * Draws the messages that the simulation reports, each at its current position. A key in the corner replaces labels, which would overlap.
   *
   * @param {Layer} layer
   * @param {Scene} scene
   */
  #drawReportedMessages(layer, scene) {
    /** @type {Map<string, {symbol: string, kind: string}>} */
    const key = new Map();
    const size = scene.layout.ring.fontSize ?? 17;
    const drawDot = (/** @type {PutChild} */ put, /** @type {string} */ symbol) => {
      put('circle', {class: 'dot', r: symbol ? size * 0.62 : 7});
      put('text', {class: 'strong middle', y: size / 3}, symbol);
    };
    for (const message of scene.messages) {
      const isLost = message.lost > 0 && message.lost <= scene.at;
      const [symbol, meaning] = isLost ? ['✗', 'lost'] : messageSymbol(message);
      const kind = isLost ? 'lost' : `${message.type.endsWith('reply') ? 'reply' : ''} ${termClass(Number(message.fields.term), scene.term)}`;
      const [sender, receiver] = [message.from, message.to].map(id => this.ring.positions[scene.members.findIndex(node => node.id === id)]);
      const {from, to} = lineBetween(sender, receiver);
      // A message reaches its receiver in the frame before its effect appears. The two directions of a link use separate lanes.
      const travelledMs = (isLost ? message.lost : scene.at) - message.sent;
      const progress = reducedMotion.matches ? 0.4 : Math.min(1, travelledMs / Math.max(1, message.arrives - message.sent - FRAME_MS));
      const [dx, dy] = [to.x - from.x, to.y - from.y];
      const lane = 10 / Math.hypot(dx, dy);
      const name = `message${message.id}`;
      const dot = layer.put(name, 'g', {class: `message ${kind}`, tabindex: 0, role: 'button',
        style: `transform:translate(${from.x + dx * progress - dy * lane}px,${from.y + dy * progress + dx * lane}px)`,
        'aria-label': `${message.type} from ${scene.name(message.from)} to ${scene.name(message.to)}${isLost ? ', lost' : ''}`});
      dot.onclick = () => this.onSelect(dot, {message});
      dot.onpointerdown = (/** @type {PointerEvent} */ event) => { // A moving dot is gone by the time the button is released.
        event.preventDefault();
        event.stopPropagation();
        dot.onclick();
      };
      const put = layer.childrenOf(dot, name);
      put('circle', {class: 'target', r: scene.layout.isPhone ? 24 : 18});
      drawDot(put, symbol);
      key.set(meaning, {symbol, kind});
    }
    const heartbeat = scene.lesson ? 'empty heartbeat' : 'heartbeat';
    if (scene.leader && key.size) { // These two alternate quickly, so list both.
      key.delete('reply');
      key.delete('heartbeat');
      key.set(heartbeat, {symbol: '', kind: termClass(scene.term, scene.term)}).set('reply', {symbol: '', kind: `reply ${termClass(scene.term, scene.term)}`});
    } else if (scene.leader && performance.now() - this.heartbeatAt < HEARTBEAT_KEY_MS) {
      key.set(heartbeat, {symbol: '', kind: 'beat'});
    }
    const rows = [...key].sort(([, one], [, other]) => other.symbol.length - one.symbol.length);
    if (this.ring.links.root.querySelector('.clogged')) {
      rows.unshift(['held back', {symbol: '', kind: 'clogged'}]);
    }
    rows.slice(0, 2).forEach(([meaning, {symbol, kind}], i) => {
      const [x, y] = [scene.layout.messageKey.x, scene.layout.messageKey.y + i * (size + 7)];
      const put = layer.childrenOf(layer.put(`key${i}`, 'g', {class: `key ${kind}`, transform: `translate(${x} ${y})`}), `key${i}`);
      kind === 'clogged' ? put('path', {d: pauseSymbol(0, 0)}) : drawDot(put, symbol);
      put('text', {class: 'soft', x: size - 1, y: size / 3}, meaning);
      this.ring.obstacles.push(textBox({x: x - 14, y: y + size / 3}, 10 * size, size, 1));
    });
  }

  /**
   * Returns {text, x, y} for a label next to a link, or undefined if the label would cover a node or another label everywhere.
   *
   * @param {Scene} scene
   * @param {{from: Point, to: Point}} line
   * @param {string} fullText
   */
  #placeMessageLabel({layout: {ring, logs, width: totalWidth}}, {from, to}, fullText) {
    if (!fullText) {
      return undefined;
    }
    const now = performance.now();
    this.messageLabels = this.messageLabels.filter(each => each.until > now);
    const taken = [...this.ring.obstacles, ...this.messageLabels.map(each => each.box)];
    const size = ring.fontSize ?? 17;
    const text = truncate(fullText, 190, size, 700);
    const width = textWidth(text, size, 700) + 6;
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const normal = {x: (to.y - from.y) / length, y: (from.x - to.x) / length};
    const distance = Math.abs(normal.x) * width / 2 + Math.abs(normal.y) * size * 0.65 + 11;
    const area = {right: ring.hasApex ? logs.x - 8 : totalWidth, top: ring.top - 10, bottom: ring.top + ring.height + 10};
    const offsets = [distance, -distance, ...Math.abs(normal.x) < 0.1 ? [Math.sign(normal.y) * (distance + ring.radius)] : []]; // The label of a horizontal link may also go below its nodes.
    for (const along of [0.5, 0.35, 0.65, 0.2, 0.8]) {
      for (const across of offsets) {
        const point = {x: from.x + (to.x - from.x) * along + normal.x * across, y: from.y + (to.y - from.y) * along + normal.y * across + size / 3};
        const box = textBox(point, width, size);
        if (box.x > 0 && box.x + width < area.right && box.y > area.top && point.y < area.bottom && !taken.some(shape => overlaps(box, shape))) {
          this.messageLabels.push({box, until: now + 800});
          return {text, ...point};
        }
      }
    }
    return undefined;
  }

  /**
   * Animates a message between two nodes. Shows at most one message at a time per link and direction.
   *
   * @param {Scene} scene
   * @param {number} from
   * @param {number} to
   * @param {string} label
   * @param {string} kind
   */
  showMessage(scene, from, to, label, kind) {
    const ends = [from, to].map(id => scene.members.findIndex(node => node.id === id));
    const name = `${from}>${to}`;
    const now = performance.now();
    if (ends.includes(-1) || now < (this.busyUntil.get(name) ?? 0) || !this.ring.positions.length) {
      return;
    }
    this.busyUntil.set(name, now + 800);
    const line = lineBetween(this.ring.positions[ends[0]], this.ring.positions[ends[1]]);
    const lost = linkRules(scene, from, to).some(rule => rule.blocksLink) || INACTIVE_STATES.has(scene.members[ends[1]].state);
    this.heartbeatAt = kind === 'beat' ? now : this.heartbeatAt;
    animateMessage(this.messageLayer, line.from, line.to, this.#placeMessageLabel(scene, line, label), kind, lost);
  }

  /**
   * Animates the recorded messages of an external program. Only one message per type and link is shown at a time, so that heartbeats do
   * not hide votes. One message of each type is labelled, preferably on a link that has no other label.
   *
   * @param {Scene} scene
   * @param {[string, string, string, boolean][]} sent [from, to, type, lost], where from and to are node names, 'clients' or 'services'
   */
  showProgramMessages(scene, sent) {
    const now = performance.now();
    this.busyUntil.forEach((until, name) => until <= now && this.busyUntil.delete(name));
    const tryReserve = (/** @type {string} */ name) => !this.busyUntil.has(name) && this.busyUntil.set(name, now + 800);
    const positionOf = (/** @type {string} */ name) =>
      this.ring.positions[scene.members.findIndex(node => node.name === name)] ?? externalPositions(scene.layout)[name];
    this.hasServices ||= sent.some(([from, to]) => from === 'services' || to === 'services');
    const flights = sent.filter(([from, to, type]) => from !== to && positionOf(from) && positionOf(to) && tryReserve(`${from}>${to} ${type}`))
      .map(([from, to, type, lost]) => ({...lineBetween(positionOf(from), positionOf(to)), link: [from, to].sort().join(), type, lost, label: ''}));
    for (const type of new Set(flights.map(flight => flight.type))) {
      if (tryReserve(` ${type}`)) {
        const sameType = flights.filter(flight => flight.type === type);
        (sameType.find(flight => tryReserve(flight.link)) ?? sameType[0]).label = type;
      }
    }
    const capacity = MAX_ANIMATED_MESSAGES - this.messageLayer.childElementCount;
    flights.filter((flight, i) => i < capacity + (flight.label ? MAX_ANIMATED_MESSAGES : 0))
      .forEach(({from, to, label, lost}) => animateMessage(this.messageLayer, from, to, this.#placeMessageLabel(scene, {from, to}, label), label ? 'real' : 'beat', lost));
  }
}

/**
 * Returns the symbol in a message's dot, and the explanation of that symbol. Heartbeats and acknowledgements have no symbol.
 *
 * @param {Message} message
 */
function messageSymbol({type, fields}) {
  if (type === 'AppendEntries') {
    return fields.entries === '[]' ? ['', 'heartbeat'] : ['+', 'new entries'];
  }
  if (fields.voteGranted) {
    return fields.voteGranted === 'true' ? ['✓', 'vote granted'] : ['✗', 'vote denied'];
  }
  if (type.endsWith('reply')) {
    return fields.success === 'false' ? ['✗', 'rejected'] : ['', 'reply'];
  }
  return [type.endsWith('Vote') ? '?' : '!', type];
}

/**
 * Draws the rate of each message type instead of the logs, for an external program that does not report its state.
 *
 * @param {Layer} layer
 * @param {Scene} scene
 */
export function drawMessageRates(layer, {members, traffic, layout: {logs: {x, y, step, legend}, right}}) {
  const lines = Math.floor(members.length * step / 28) - (legend ? 0 : 1);
  const rates = [...traffic?.rates ?? []].sort((one, other) => other[1] - one[1]).slice(0, lines).sort();
  const maxRate = Math.max(10, ...rates.map(([, rate]) => rate));
  layer.put('title', 'text', {class: 'strong', x, y, style: 'font-size:18px'}, rates.length || !traffic ? 'Messages in the last second' : 'No messages in the last second');
  rates.forEach(([type, rate], i) => {
    const base = y + 32 + i * 28;
    layer.put(`type${i}`, 'text', {x, y: base}, truncate(type, 200));
    layer.put(`rate${i}`, 'text', {class: 'end', x: x + 270, y: base}, rate.toLocaleString('en'));
    layer.put(`bar${i}`, 'rect', {class: 'area', x: x + 282, y: base - 16, width: (right - x - 282) * rate / maxRate, height: 20, rx: 4});
  });
  layer.put('untold', 'text', {class: 'soft', x, y: legend || y + 32 + lines * 28}, "Roles and logs are drawn if the program sends 'state' messages.");
}
