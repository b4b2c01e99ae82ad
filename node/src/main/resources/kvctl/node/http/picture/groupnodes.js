// @ts-check
import {Layer, formatCount, truncate, termClass, textBox, textWidth} from './drawing.js';
import {INACTIVE_STATES, activeFollowers, isUnobserved, linkRules, termAt} from './scene.js';

/** @import {Box, Circle, Layout, Member, Message, NodePosition, Point, PutChild, Scene, SelectHandler} from "./scene.js" */

/** Draws the nodes of a Raft group on a ring, with their roles and the links between them. */
export class NodesView {
  /** @type {NodePosition[]} */
  positions = [];
  /** @type {(Circle | Box)[]} */
  obstacles = [];
  /** @type {Set<string>} 'voter/term' of each vote that was lost on its way to the candidate */
  lostVotes = new Set();

  /**
   * @param {SVGElement} svg
   * @param {SelectHandler} onSelect
   */
  constructor(svg, onSelect) {
    this.links = new Layer(svg);
    this.nodes = new Layer(svg);
    this.onSelect = onSelect;
  }

  /** @param {Scene} scene */
  draw(scene) {
    this.positions = scene.positions = ringPositions(scene.members.length, scene.layout);
    this.obstacles = scene.obstacles = [];
    scene.messages.filter(isVote).forEach(({from, fields, lost}) => this.lostVotes[lost ? 'add' : 'delete'](`${from}/${fields.term}`));
    this.links.draw(() => this.#drawLinks(this.links, scene));
    this.nodes.draw(() => scene.members.forEach((node, i) => this.#drawNode(this.nodes, scene, node, this.positions[i])));
  }

  /**
   * @param {Layer} layer
   * @param {Scene} scene
   */
  #drawLinks(layer, scene) {
    for (let i = 0; i < scene.members.length; i++) {
      for (let j = i + 1; j < scene.members.length; j++) {
        const [a, b] = [scene.members[i], scene.members[j]];
        const ends = lineBetween(this.positions[i], this.positions[j]);
        const ab = linkRules(scene, a.id, b.id);
        const ba = linkRules(scene, b.id, a.id);
        const all = [...ab, ...ba];
        const cuts = [ab, ba].filter(rules => rules.some(rule => rule.verb === 'cut')).length;
        const isHeld = !cuts && all.some(rule => rule.verb === 'clog');
        const touchesLeader = scene.leader && (scene.leader.id === a.id || scene.leader.id === b.id);
        const isInactive = INACTIVE_STATES.has(a.state) || INACTIVE_STATES.has(b.state);
        const kind = cuts ? 'cut' : isInactive ? 'dead' : isHeld ? 'clogged' : all.length ? 'slowed' : touchesLeader ? 'led' : '';
        const name = `${a.id}-${b.id}`;
        const label = cuts === 1 ? 'one way' : cuts ? '' : [...new Set(all.map(rule => rule.label))].join(', ');
        const link = layer.put(name, 'g', {class: `link ${kind}`, tabindex: 0, role: 'button',
          'aria-label': `link ${a.name} to ${b.name}${kind ? ': ' + (cuts ? 'cut ' : '') + label : ''}`});
        link.onclick = () => this.onSelect(link, {a, b, faults: [...new Set(all.map(rule => rule.id))]});
        const put = layer.childrenOf(link, name);
        const line = {x1: ends.from.x, y1: ends.from.y, x2: ends.to.x, y2: ends.to.y};
        put('line', {class: 'wire', ...line});
        put('line', {class: 'focus', ...line});
        const middle = {x: (ends.from.x + ends.to.x) / 2, y: (ends.from.y + ends.to.y) / 2};
        const text = isInactive || isHeld ? '' : label;
        this.#drawLinkMark(put, middle, kind, text, scene.layout.ring.fontSize ?? 16);
        const coming = !cuts && !isInactive && scene.preview.ofLink(a.name, b.name);
        if (coming) {
          put('line', {class: 'coming', ...line});
          drawComingTag(put, scene, middle.x, middle.y + (text ? -27 : 0), ['delay', 'drop'].includes(coming) ? coming : 'next');
        }
      }
    }
  }

  /**
   * @param {PutChild} put
   * @param {Point} middle
   * @param {string} kind
   * @param {string} text
   * @param {number} size
   */
  #drawLinkMark(put, {x, y}, kind, text, size) {
    const hasSymbol = kind === 'cut' || kind === 'clogged';
    if (hasSymbol) {
      put('circle', {class: 'plate', cx: x, cy: y, r: 16});
      put('path', {d: kind === 'cut' ? `M${x - 9} ${y - 9}l18 18m0 -18l-18 18` : pauseSymbol(x, y)});
      this.obstacles.push({x, y, r: 14});
    }
    if (text) {
      const baseline = y + (hasSymbol ? 15 + size : size / 3);
      const box = textBox({x, y: baseline}, textWidth(text, size) + 10, size);
      put('rect', {class: 'plate', ...box});
      put('text', {class: 'soft middle', x, y: baseline}, text);
      this.obstacles.push(box);
    }
  }

  /**
   * Draws a node. A leader is filled and has a crown, whatever its term. A candidate is a square, and a follower is a circle.
   *
   * @param {Layer} layer
   * @param {Scene} scene
   * @param {Member} node
   * @param {NodePosition} position
   */
  #drawNode(layer, scene, node, position) {
    const replica = node.replica;
    const isInactive = INACTIVE_STATES.has(node.state);
    const isLeader = !isInactive && replica?.role === 'leader';
    const isCurrentLeader = isLeader && scene.leader === node;
    const isDetached = isLeader ? !isCurrentLeader : knowsNoLeader(node);
    const isCandidate = !isInactive && /candidate/.test(replica?.role ?? '');
    const kind = `${isInactive ? 'gone' : isCurrentLeader ? 'leads' : isDetached ? 'apart' : ''} ${isLeader ? 'leader' : isCandidate ? replica?.role : ''}`;
    const [role, detail] = describeRole(scene, node, isInactive, isCurrentLeader, this.lostVotes);
    const figure = layer.put(node.id, 'g', {class: `figure ${kind} ${termClass(replica?.term ?? 0, scene.term)}`, tabindex: 0,
      role: 'button', 'aria-label': `${node.name}: ${role}${detail && ', '}${detail}`});
    figure.onclick = () => this.onSelect(figure, {node});
    const put = layer.childrenOf(figure, node.id);
    const {x, y, r} = position;
    put('circle', {class: 'focus', cx: x, cy: y, r: r + 14});
    put('path', {class: 'square', d: isCandidate ? outline(position, -2, true) : ''}); // Always present, so that it stays below the texts.
    put('circle', {class: 'body', cx: x, cy: y, r: isLeader ? r + 6 : r});
    if (replica && hasTimer(node)) {
      put('path', {class: 'timer', d: outline(position, isCandidate ? 6 : 8, isCandidate), pathLength: 100, 'stroke-dasharray': 100,
        'stroke-dashoffset': 100 * (1 - replica.left / replica.wait)});
    }
    this.obstacles.push({x, y, r: isCandidate ? 1.36 * r : r + 10});
    drawNodeContents(put, scene, node, position, isLeader);
    const coming = !isInactive && scene.preview.ofNode(node.name);
    if (coming) {
      put('circle', {class: 'coming', cx: x, cy: y, r: r + 9});
      if (scene.layout.isPhone) { // The tag replaces the label, because inside a small ring it would hide the faults of links.
        drawComingTag(put, scene, Math.max(60, Math.min(scene.layout.width - 60, x)), y + (position.above ? -r - 22 : r + 26), `next: ${coming}`);
        return;
      }
      drawComingTag(put, scene, x, y + (position.above || position.side ? r + 14 : -r - 14), `next: ${coming}`);
    }
    const summary = role === 'candidate' && scene.lesson && detail || role; // The votes matter more than the role, which the square shows.
    this.#drawNodeLabel(put, scene.layout, position, scene.members.length > 5 || scene.layout.isPhone ? [summary] : [role, detail]);
  }

  /**
   * @param {PutChild} put
   * @param {Layout} layout
   * @param {NodePosition} position
   * @param {string[]} lines
   */
  #drawNodeLabel(put, layout, {x, y, r, side, above, isLowest, isHighest, maxLabelWidth}, lines) {
    const lineHeight = (layout.ring.fontSize ?? 17) + 3;
    const firstLine = side ? (isLowest ? 22 : isHighest ? -22 : 6) - (lines.length - 1) / 2 * lineHeight :
      above ? -r - 17 - (lines.length - 1) * lineHeight : r + 12 + lineHeight;
    lines.forEach((text, i) => {
      const font = [layout.ring.fontSize ?? (i ? 16 : 17), i ? 400 : 700];
      const label = truncate(text, maxLabelWidth, ...font);
      const width = textWidth(label, ...font);
      const point = {x: side ? x + side * (r + 16) : Math.max(width / 2 + 4, Math.min(layout.width - width / 2 - 4, x)), y: y + firstLine + i * lineHeight};
      put('text', {id: `line${i}`, class: `${i ? 'soft' : 'strong'} ${['end', 'middle', ''][side + 1]} over`, ...point}, label);
      // A label may grow while a message is in flight, so more than its width is reserved.
      this.obstacles.push(textBox(point, Math.max(width, Math.min(maxLabelWidth, (i ? 8 : 6) * font[0])), font[0], side));
    });
  }
}

/** @param {Member} node */
function hasTimer({state, replica}) {
  return !INACTIVE_STATES.has(state) && replica?.role !== 'leader' && !!replica?.wait;
}

/** @param {Member} node */
function knowsNoLeader({state, replica}) {
  return !INACTIVE_STATES.has(state) && replica?.role !== 'untold' && replica?.role !== 'leader' && !replica?.leader;
}

/**
 * Explains the timer and the dashed border, if any node has them. On a phone, the two are below each other, in the ring's corner.
 *
 * @param {Layer} layer
 * @param {Scene} scene
 * @param {Point} start the left end of the baseline, or on a phone its right end
 */
export function drawNodeKey(layer, {members, layout: {logs: {fontSize = 16}, isPhone}}, {x, y}) {
  const hasDashedBorder = members.some(node => knowsNoLeader(node) && node.replica?.role !== 'candidate');
  const items = [...hasDashedBorder ? [['dashed', 'knows no leader']] : [], ...members.some(hasTimer) ? [['timer', 'election timer']] : []];
  for (const [kind, meaning] of items) {
    const width = textWidth(meaning, fontSize) + 1.6 * fontSize;
    const left = isPhone ? x - width : x;
    const put = layer.childrenOf(layer.put(`key ${kind}`, 'g', {class: 'legend'}), `key ${kind}`);
    put('path', {class: `ring-${kind}`, d: outline({x: left + 0.6 * fontSize, y: y - 0.35 * fontSize, r: fontSize / 2}, 0, false), pathLength: 100});
    put('text', {class: 'soft', x: left + 1.6 * fontSize, y}, meaning);
    [x, y] = isPhone ? [x, y + 23] : [x + width + fontSize, y];
  }
}

/**
 * Returns the path of a circle or a rounded square, `margin` outside a node. The path runs clockwise from the top.
 *
 * @param {Circle} node
 * @param {number} margin
 * @param {boolean} isSquare
 */
function outline({x, y, r}, margin, isSquare) {
  const half = r + margin;
  const corner = isSquare ? 14 + margin : half;
  const edge = half - corner;
  const turn = (/** @type {number} */ dx, /** @type {number} */ dy) => `a${corner} ${corner} 0 0 1 ${dx * corner} ${dy * corner}`;
  return `M${x} ${y - half}h${edge}${turn(1, 1)}v${2 * edge}${turn(-1, 1)}h${-2 * edge}${turn(-1, -1)}v${-2 * edge}${turn(1, -1)}Z`;
}

/**
 * @param {number} x
 * @param {number} y
 */
export function pauseSymbol(x, y) {
  return `M${x - 5} ${y - 10}v20m10 0v-20`;
}

/**
 * Draws what is inside a node: its name, its term or its state, and the crown of a leader.
 *
 * @param {PutChild} put
 * @param {Scene} scene
 * @param {Member} node
 * @param {Circle} position
 * @param {boolean} isLeader
 */
function drawNodeContents(put, {layout: {ring}}, {name, state, replica}, {x, y, r}, isLeader) {
  const isInactive = INACTIVE_STATES.has(state);
  const hasTerm = replica && replica.role !== 'untold';
  const [minSize, maxSize] = ring.fontSize ? [ring.fontSize, 26] : [16, 21];
  const size = Math.max(minSize, Math.min(maxSize, Math.floor(maxSize * (2 * r - 20) / textWidth(name, maxSize, 700))));
  const baseline = y + (isLeader ? r / 8 : replica && !hasTerm && !isInactive ? 7 : ring.fontSize ? -8 : -3);
  put('text', {class: 'in strong middle', x, y: baseline, style: `font-size:${size}px`}, truncate(name, 2 * r - 6, size, 700));
  const term = hasTerm && textWidth(`term ${replica.term}`, minSize) > 2 * r - 12 ? `t${replica.term}` : `term ${replica?.term}`;
  put('text', {id: 'term', class: 'in middle', x, y: baseline + minSize + 3, style: `font-size:${minSize}px`}, isInactive ? state : hasTerm ? term : '');
  if (isLeader) {
    put('path', {class: 'crown', d: 'M-15 0l-3 -19l10 8l8 -12l8 12l10 -8l-3 19Z', transform: `translate(${x} ${baseline - size * 0.8 - 4}) scale(${r / 50})`});
  }
  put('title', {}, name);
}

/**
 * Draws the label of a fault that has not been injected yet.
 *
 * @param {PutChild} put
 * @param {Scene} scene
 * @param {number} x
 * @param {number} y
 * @param {string} text
 */
function drawComingTag(put, {layout: {ring: {fontSize = 16}}}, x, y, text) {
  const [width, height] = [textWidth(text, fontSize) + 14, fontSize + 6];
  put('rect', {class: 'coming', x: x - width / 2, y: y - height / 2, width, height, rx: height / 2});
  put('text', {class: 'coming middle', x, y: y + fontSize / 3}, text);
}

/**
 * Returns the positions of an external program's clients and services, in the corners outside the ring of nodes.
 *
 * @param {Layout} layout
 * @returns {Record<string, Circle>}
 */
export function externalPositions({ring}) {
  const y = ring.hasApex ? ring.top + 14 : ring.top + ring.height + (ring.hasSideLabels ? 0 : 36);
  return {clients: {x: 52, y, r: 14}, services: {x: 2 * ring.x - (ring.hasApex ? 28 : 52), y, r: 14}};
}

/**
 * Returns the positions of the nodes on a ring, with space for a two-line label above, below or next to each. A ring with an apex has a
 * node at the top, which leaves a gap without labels on the right, where the arrow of a lesson's client enters.
 *
 * @param {number} count
 * @param {Layout} layout
 * @returns {NodePosition[]}
 */
function ringPositions(count, {ring, width: totalWidth, isPhone}) {
  const r = ring.radius;
  const start = count % 2 ? (ring.hasApex ? 270 : 90 + 360 / count) : 180;
  const angles = Array.from({length: count}, (_, i) => (start + i * 360 / count) * Math.PI / 180);
  const heights = angles.map(angle => count < 3 ? 0 : Math.sin(angle));
  const [top, bottom] = [Math.min(...heights), Math.max(...heights)];
  return angles.map((angle, i) => {
    const x = ring.x + Math.cos(angle) * ring.radiusX;
    const drop = ring.hasApex && count > 4 && heights[i] < 0 && heights[i] > top + 0.01 ? 8 : 0; // Keeps its label clear of the one at the top.
    const y = ring.top + drop + (count < 3 ? ring.height / 2 : r + (heights[i] - top) * (ring.height - 2 * r) / (bottom - top));
    const isHighest = !!ring.hasApex && count > 2 && heights[i] < top + 0.01;
    const side = !ring.hasSideLabels && !isHighest ? 0 : x < ring.x - 1 ? -1 : 1;
    const maxLabelWidth = side ? Math.min(x, (isHighest ? 2 * ring.x : totalWidth) - x) - r - 18 : isPhone ? 150 :
      Math.min(230, 2 * Math.min(x - 4, 2 * ring.x + 12 - x));
    return {x, y, r, above: heights[i] < (ring.hasApex ? 0.1 : -0.1), isLowest: heights[i] > 0.99, isHighest, side, maxLabelWidth};
  });
}

/**
 * Returns the endpoints of the line that connects two circles.
 *
 * @param {Circle} one
 * @param {Circle} other
 */
export function lineBetween(one, other) {
  const length = Math.hypot(other.x - one.x, other.y - one.y);
  const [dx, dy] = [(other.x - one.x) / length, (other.y - one.y) / length];
  return {
    from: {x: one.x + dx * (one.r + 12), y: one.y + dy * (one.r + 12)},
    to: {x: other.x - dx * (other.r + 12), y: other.y - dy * (other.r + 12)},
  };
}

/** @param {Message} message */
function isVote({type, fields}) {
  return type === 'RequestVote reply' && fields.voteGranted === 'true';
}

/**
 * Returns a node's two-line label: its role or state, and a detail that explains it.
 *
 * @param {Scene} scene
 * @param {Member} node
 * @param {boolean} isInactive
 * @param {boolean} isCurrentLeader
 * @param {Set<string>} lostVotes
 * @returns {[string, string]}
 */
function describeRole(scene, node, isInactive, isCurrentLeader, lostVotes) {
  const {replica} = node;
  if (isInactive) {
    /** @type {Record<string, string>} */
    const reasons = {paused: 'process is frozen', silent: 'requests time out', new: 'never started', starting: 'loading its data'};
    return [node.state === 'silent' ? node.condition : node.state, reasons[node.state] ?? 'not running'];
  }
  if (isUnobserved(node)) {
    return [node.condition, ''];
  }
  if (!replica) {
    return node.state === 'unseen' ? ['unknown', 'click for its page'] : ['no replica yet', ''];
  }
  if (node.state === 'unseen') {
    return [replica.role, 'click for its page'];
  }
  if (replica.role === 'untold') {
    return ['running', ''];
  }
  if (replica.role === 'leader') {
    const followerCount = activeFollowers(scene, node).length;
    return ['leader', !isCurrentLeader ? 'of an old term' : followerCount ? formatCount(followerCount, 'follower') : 'no followers'];
  }
  if (replica.role === 'candidate') {
    const hasArrived = (/** @type {Member} */ {id}) => !lostVotes.has(`${id}/${replica.term}`) && !scene.messages.some(each => isVote(each) && each.from === id);
    const votes = scene.members.filter(other => other.replica?.term === replica.term && other.replica.vote === node.id && hasArrived(other)).length;
    return ['candidate', scene.map.programs && !replica.vote ? '' : `${votes} of ${scene.members.length} votes`];
  }
  const voted = replica.vote ? `voted for ${replica.vote === node.id ? 'itself' : scene.name(replica.vote)}` : '';
  if (replica.role === 'pre-candidate' || !replica.leader) {
    const awaitsWinner = replica.vote === scene.leader?.id && replica.role === 'follower' && termAt(replica.terms, replica.last) < replica.term;
    const isElection = voted && (awaitsWinner || scene.members.some(other => other.id === replica.vote && other.replica?.role === 'candidate'));
    const hasLost = replica.vote === node.id && replica.role === 'follower' && termAt(replica.terms, replica.last) < replica.term;
    const hasRefused = !replica.vote && scene.hasRefusedVote(node.id, replica.term);
    return [replica.role, isElection ? voted : hasRefused && !scene.leader ? 'refused its vote' : hasLost ? 'lost the election' : 'knows no leader'];
  }
  return [replica.role, replica.role === 'recovering' ? 'copies lost data' : replica.vote === replica.leader ? voted : `follows ${scene.name(replica.leader)}`];
}
