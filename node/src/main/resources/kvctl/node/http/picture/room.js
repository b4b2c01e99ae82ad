/**
 * Where the parts of the picture stand. Lengths are those of a screen of 720 lines, and grow with the projector. A whole screen has
 * the logs beside the nodes; half of one, or a page that is zoomed in, has them below, so that the text stays as large.
 */
const TOP = 58;
const WIDE_FROM = 1100;
let zoom = 1;
let last = {ratio: devicePixelRatio, pixels: innerWidth * devicePixelRatio};
let scale = 1;

/** Sets the size of all text by the window. */
export function fitWindow() {
  const pixels = innerWidth * devicePixelRatio;
  if (Math.abs(pixels - last.pixels) < 0.02 * pixels) { // On another monitor the window has other pixels; in another zoom it has not.
    zoom *= devicePixelRatio / last.ratio;
  }
  last = {ratio: devicePixelRatio, pixels};
  scale = zoom * Math.min(innerWidth / (innerWidth < 1.2 * innerHeight ? 640 : 1280), innerHeight / 720);
  document.documentElement.style.fontSize = `${16 * scale}px`;
  document.body.classList.toggle('narrow', innerWidth / scale < WIDE_FROM);
}

/** Divides the drawing for a group of so many nodes; 0: for the shards. */
export function divide(svg, count) {
  const box = svg.getBoundingClientRect();
  const [width, height] = [Math.max(640, Math.min(1500, box.width / scale)), box.height / scale];
  const room = document.body.classList.contains('narrow') ? stacked(width, height, count) : sideBySide(Math.max(WIDE_FROM, width), height, count);
  svg.setAttribute('viewBox', `0 ${TOP} ${room.width} ${room.bottom - TOP}`);
  return room;
}

function sideBySide(width, height, count) {
  const hasStrip = height > 570;
  return {
    width, right: width - 24, bottom: hasStrip ? 676 : 528, hasStrip,
    stage: {x: 280, top: 122, height: 346, radius: count < 5 ? 54 : count < 7 ? 46 : 40, across: [0, 0, 150, 182][count] ?? 192},
    logs: {x: 590, y: 98, step: Math.min(78, 236 / count), legend: 373},
    sentences: {x: 590, y: 410, count: 4},
  };
}

function stacked(width, height, count) {
  if (!count) {
    return {...sideBySide(width, 0, 0), right: width - 12};
  }
  const step = count < 5 ? 52 : count < 7 ? 43 : 32;
  const free = height - 44 - count * step;
  const sentences = Math.max(0, Math.min(4, Math.floor((free - 256) / 28)));
  const legend = sentences ? 28 : 0;
  const stage = Math.max(176, Math.min(340, free - legend - sentences * 28 - 20));
  const y = TOP + stage + 44;
  const end = y + 12 + count * step;
  return {
    width, right: width - 12, bottom: end + legend + sentences * 28 + 4, hasStrip: false,
    stage: {x: width / 2, top: TOP + 12, height: stage, radius: count < 5 ? 46 : stage < 210 ? 33 : 37, across: count < 5 ? 128 : stage < 210 ? 172 : 150, beside: true},
    logs: {x: 12, y, step, legend: legend && end + 20},
    sentences: {x: 12, y: end + legend + 22, count: sentences},
  };
}
