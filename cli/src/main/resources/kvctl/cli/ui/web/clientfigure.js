import {overlaps, textWidth, tokenMark, truncate} from './drawing.js';

/** Draws a lesson's client: its requests, where they went, and the replies. */

/** The leader at the time when each request was first drawn. A request without a reply does not say where it went. */
const leaderByRequest = new Map();
const LINE_HEIGHT = 28;
const CLIENT_WIDTH = 90;
let lastRoute = {};

/** Adds its mark to each fencing token in a text. */
export function markTokens(text, tokens) {
  return text.replace(/\b\d+\b/g, number => number + tokenMark(tokens, number));
}

/** Returns a request and its reply in one line, without the options that only limit the wait. */
export function describeRequest({command, reply}, maxWidth, size) {
  const request = command.replace(/ --(timeout|from|request-id) \S+/g, '').replace(/^txn if \S+ version (\d+) then (.*)/, '$2 if version $1')
    .replace(/\{[^}]*}:/g, '');
  const suffix = ` → ${truncate(reply, maxWidth / 2, size, 700)}`;
  return truncate(request, maxWidth - textWidth(suffix, size, 700), size, 700) + suffix;
}

/** Draws an arrow along a curve that bends towards `bend`, or along a straight line. */
export function drawArrow(layer, name, kind, from, to, bend = from) {
  const angle = Math.atan2(to.y - bend.y, to.x - bend.x);
  const behind = (length, turn) => `${(to.x - length * Math.cos(angle + turn)).toFixed(1)} ${(to.y - length * Math.sin(angle + turn)).toFixed(1)}`;
  layer.put(name, 'path', {class: `arrow ${kind}`, d: `M${from.x} ${from.y}Q${bend.x} ${bend.y} ${behind(14, 0)}`});
  layer.put(`${name}/head`, 'path', {class: `arrowhead ${kind}`, d: `M${to.x} ${to.y}L${behind(20, 0.42)}L${behind(20, -0.42)}Z`});
}

/**
 * Draws the client of a Raft group in place of the event log, which is hidden during a lesson.
 *
 * @param usedLines the number of lines of the event log that are taken already
 */
export function drawClientOfGroup(layer, {requests, tokens}, scene, usedLines) {
  const {eventLog: {x, y, count}, logs: {fontSize}, right} = scene.layout;
  const lines = requests.slice(-Math.min(3, count - usedLines) || requests.length);
  if (!lines.length) {
    return;
  }
  const size = fontSize ?? 18;
  const middle = y - 7 + LINE_HEIGHT * (fontSize ? (count - 1 + usedLines) / 2 : usedLines + (lines.length - 1) / 2);
  const target = scene.members.findIndex(node => node.id === findTarget(lines.at(-1), scene));
  if (fontSize && target >= 0) {
    const from = {x, y: middle};
    const {to, bend, boxes} = findRoute(from, scene.positions[target], scene.obstacles);
    drawArrow(layer, 'request', lines.at(-1).state, from, to, bend);
    scene.obstacles.push(...boxes);
  }
  const client = layer.put('client', 'g', {class: 'client'});
  const put = layer.childrenOf(client, 'client');
  put('rect', {x, y: middle - 19, width: CLIENT_WIDTH, height: 38, rx: 19});
  put('text', {class: 'strong middle', x: x + CLIENT_WIDTH / 2, y: middle + 7, style: 'font-size:21px'}, 'client');
  const left = x + CLIENT_WIDTH + 14;
  lines.forEach((request, i) => layer.put(`line${i}`, 'text', {
    class: `request strong ${request.state}`, x: left, y: middle + 7 + (i - (lines.length - 1) / 2) * LINE_HEIGHT, style: `font-size:${size}px`,
  }, markTokens(describeRequest(request, right - left - (tokens.length ? 20 : 0), size), tokens)));
}

/**
 * Returns the shortest quadratic curve from a point to the edge of a node that avoids the obstacles, or else the one that touches them
 * least. The result has the curve's end `to`, its control point `bend`, and small `boxes` that cover the curve.
 */
function findRoute(from, node, obstacles) {
  const key = JSON.stringify([from, node, obstacles]);
  if (lastRoute.key !== key) {
    const others = obstacles.filter(shape => shape.x !== node.x || shape.y !== node.y);
    const gap = Math.max(...obstacles.filter(shape => !others.includes(shape)).map(shape => shape.r)) + 3;
    lastRoute = {cost: Infinity};
    for (let x = 110; x < from.x; x += 25) {
      for (let y = 100; y <= 520; y += 20) {
        const route = Math.hypot(x - node.x, y - node.y) > gap + 30 && traceCurve(from, {x, y}, node, gap, others);
        lastRoute = route && route.cost < lastRoute.cost ? route : lastRoute;
      }
    }
    lastRoute.key = key;
  }
  return lastRoute;
}

function traceCurve(from, bend, node, gap, obstacles) {
  const share = gap / Math.hypot(bend.x - node.x, bend.y - node.y);
  const to = {x: node.x + (bend.x - node.x) * share, y: node.y + (bend.y - node.y) * share};
  const points = Array.from({length: 61}, (_, i) => i / 60)
    .map(t => ['x', 'y'].map(axis => (1 - t) ** 2 * from[axis] + 2 * t * (1 - t) * bend[axis] + t * t * to[axis]));
  const boxes = points.map(([x, y]) => ({x: x - 6, y: y - 6, width: 12, height: 12}));
  const length = points.slice(1).reduce((sum, [x, y], i) => sum + Math.hypot(x - points[i][0], y - points[i][1]), 0);
  return {to, bend, boxes, cost: length + 1000 * boxes.filter(box => obstacles.some(shape => overlaps(box, shape))).length};
}

function findTarget({id, command, node, state}, scene) {
  if (state === 'waiting' && !leaderByRequest.has(id)) {
    leaderByRequest.set(id, scene.leader?.id);
  }
  const named = /--from (\S+)/.exec(command)?.[1];
  return node || (named ? scene.members.find(each => each.name === named)?.id : leaderByRequest.get(id));
}

/** Forgets the requests of the previous lesson. */
export function forgetRequests() {
  leaderByRequest.clear();
}
