import {drawClientOfGroup, forgetRequests} from './clientfigure.js';
import {Layer, createSvgElement} from './drawing.js';
import {drawGroups, drawLoad} from './groupsfigure.js';
import {onDraw, shardsView} from './picture.js';
import {drawRingStage} from './ringfigure.js';

/**
 * Draws the pictures that belong to a lesson's slide. A figure covers the shards view, and shows only what the step is about. In the
 * view of a Raft group, the lesson's client is added to the drawing.
 */
const FIGURES = {ring: drawRingStage, groups: drawGroups, load: drawLoad};

const drawing = document.getElementById('drawing');
const svg = drawing.parentElement.appendChild(createSvgElement('svg', {'aria-label': 'the picture of this step'}));
svg.id = 'figure';
const figureLayer = new Layer(svg);
const clientLayer = new Layer(drawing);
drawing.prepend(clientLayer.root); // The client's arrow passes behind other nodes.
let slide = null;
let figure = null;

/** Selects the slide whose pictures are drawn with the following frames, or none. */
export function showFigures(next) {
  if (next?.figure !== slide?.figure) {
    figure = next?.figure ? JSON.parse(next.figure) : null;
    figureLayer.draw(() => {}); // New elements must not end up above older ones that should cover them.
  }
  if (!next?.step && !next?.takeaway) {
    forgetRequests();
  }
  slide = next;
}

onDraw((scene, frame) => {
  const isShown = !!figure && !scene.group && !!slide.step;
  document.body.classList.toggle('figured', isShown);
  figureLayer.draw(layer => {
    if (isShown) {
      const isNarrow = document.body.classList.contains('narrow');
      svg.setAttribute('viewBox', FIGURES[figure.kind](layer, {figure, slide, scene, frame, model: shardsView.model, isNarrow}));
    }
  });
  clientLayer.draw(layer => slide && scene.group && String(scene.group.id) === slide.view && drawClientOfGroup(layer, slide, scene));
});
