import {tokenMark, truncate} from './drawing.js';
import {lineBetween} from './group.js';

/** Draws a lesson's client: its requests, where they went, and the replies. */

/** The leader at the time when each request was first drawn. A request without a reply does not say where it went. */
const leaderByRequest = new Map();

/** Adds its mark to each fencing token in a text. */
export function markTokens(text, tokens) {
  return text.replace(/\b\d+\b/g, number => number + tokenMark(tokens, number));
}

/** Returns a request and its reply in one line, without the options that only limit the wait. */
export function describeRequest({command, reply}, maxWidth, size) {
  const request = command.replace(/ --(timeout|from|request-id) \S+/g, '').replace(/^txn if \S+ version (\d+) then (.*)/, '$2 if version $1')
    .replace(/\{[^}]*}:/g, '');
  const suffix = ` → ${truncate(reply, maxWidth / 2, size, 700)}`;
  return truncate(request, maxWidth - suffix.length * size * 0.6, size, 700) + suffix;
}

/** Draws an arrow along a curve that bends towards `bend`, or along a straight line. */
export function drawArrow(layer, name, kind, from, to, bend = from) {
  const angle = Math.atan2(to.y - bend.y, to.x - bend.x);
  const behind = (length, turn) => `${(to.x - length * Math.cos(angle + turn)).toFixed(1)} ${(to.y - length * Math.sin(angle + turn)).toFixed(1)}`;
  layer.put(name, 'path', {class: `arrow ${kind}`, d: `M${from.x} ${from.y}Q${bend.x} ${bend.y} ${behind(14, 0)}`});
  layer.put(`${name}/head`, 'path', {class: `arrowhead ${kind}`, d: `M${to.x} ${to.y}L${behind(20, 0.42)}L${behind(20, -0.42)}Z`});
}

/** Draws the client of a Raft group in place of the event log, which is hidden during a lesson. */
export function drawClientOfGroup(layer, {requests, tokens}, scene) {
  const {eventLog: {x, y, count}, right} = scene.layout;
  const lines = requests.slice(-Math.min(3, count) || requests.length);
  if (!lines.length) {
    return;
  }
  const isWide = !document.body.classList.contains('narrow');
  const size = isWide ? 22 : 18;
  const middle = y + (isWide ? 70 : -6 + 14 * (lines.length - 1));
  const left = isWide ? x - 20 : x;
  const target = scene.members.findIndex(node => node.id === findTarget(lines.at(-1), scene));
  if (isWide && target >= 0) {
    const {from, to} = lineBetween({x: left + 45, y: middle, r: 14}, scene.positions[target]);
    drawArrow(layer, 'request', lines.at(-1).state, from, to);
  }
  const client = layer.put('client', 'g', {class: 'client'});
  const put = layer.childrenOf(client, 'client');
  put('rect', {x: left, y: middle - 19, width: 90, height: 38, rx: 19});
  put('text', {class: 'strong middle', x: left + 45, y: middle + 7, style: 'font-size:20px'}, 'client');
  lines.forEach((request, i) => layer.put(`line${i}`, 'text', {
    class: `request strong ${request.state}`, x: left + 110, y: middle + 7 + (i - (lines.length - 1) / 2) * 28, style: `font-size:${size}px`,
  }, markTokens(describeRequest(request, right - left - 150, size), tokens)));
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
