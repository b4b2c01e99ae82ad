import {Layer, formatCount, animateMessage, reducedMotion, tokenMark, truncate, termClass, textWidth} from './drawing.js';

/** Draws one Raft group: its nodes and their roles, the links between them, and their logs. */
const MIN_ENTRY_WIDTH = 56;
const MAX_ENTRY_WIDTH = 136;
const MAX_CONDITIONAL_ENTRY_WIDTH = 210;
const REFUSED_SUFFIX = ' (refused: condition failed)';
const FRAME_MS = 100;
const MAX_ANIMATED_MESSAGES = 40;
const INACTIVE_STATES = new Set(['killed', 'stopped', 'died', 'new', 'down', 'paused', 'silent', 'starting']);

export class GroupView {
  constructor(svg, onSelect) {
    this.links = new Layer(svg);
    this.nodes = new Layer(svg);
    this.messageLayer = svg.appendChild(document.createElementNS('http://www.w3.org/2000/svg', 'g'));
    this.reportedMessages = new Layer(svg);
    this.logs = new Layer(svg);
    this.onSelect = onSelect;
    this.first = 1;
    this.busyUntil = new Map();
    this.hasServices = false;
    this.lostVotes = new Set(); // 'voter/term' of each vote that was lost on its way to the candidate
  }

  hide() {
    for (const layer of [this.links, this.nodes, this.reportedMessages, this.logs]) {
      layer.draw(() => {});
    }
    this.messageLayer.replaceChildren();
  }

  draw(scene) {
    this.positions = ringPositions(scene.members.length, scene.layout);
    scene.messages.filter(isVote).forEach(({from, fields, lost}) => this.lostVotes[lost ? 'add' : 'delete'](`${from}/${fields.term}`));
    this.links.draw(layer => this.#drawLinks(layer, scene));
    this.nodes.draw(layer => scene.members.forEach((node, i) => this.#drawNode(layer, scene, node, this.positions[i])));
    this.reportedMessages.draw(layer => this.#drawReportedMessages(layer, scene));
    this.logs.draw(layer => {
      scene.hasNoRoles ? this.#drawMessageRates(layer, scene) : this.#drawLogs(layer, scene);
      Object.entries(externalPositions(scene.layout)).filter(([name]) => scene.traffic && (name === 'clients' || this.hasServices))
        .forEach(([name, {x, y}]) => layer.put(name, 'text', {class: 'soft middle', x, y: y + 6}, name));
    });
  }

  // --- nodes and links ---

  #drawLinks(layer, scene) {
    for (let i = 0; i < scene.members.length; i++) {
      for (let j = i + 1; j < scene.members.length; j++) {
        const [a, b] = [scene.members[i], scene.members[j]];
        const ends = lineBetween(this.positions[i], this.positions[j]);
        const ab = linkRules(scene, a.id, b.id);
        const ba = linkRules(scene, b.id, a.id);
        const all = [...ab, ...ba];
        const cuts = [ab, ba].filter(rules => rules.some(rule => rule.verb === 'cut')).length;
        const touchesLeader = scene.leader && (scene.leader.id === a.id || scene.leader.id === b.id);
        const isInactive = INACTIVE_STATES.has(a.state) || INACTIVE_STATES.has(b.state);
        const kind = cuts ? 'cut' : isInactive ? 'dead' : all.length ? 'slowed' : touchesLeader ? 'led' : '';
        const name = `${a.id}-${b.id}`;
        const label = cuts === 1 ? 'one way' : cuts ? '' : [...new Set(all.map(rule => rule.label))].join(', ');
        const link = layer.put(name, 'g', {class: `link ${kind}`, tabindex: 0, role: 'button',
          'aria-label': `link ${a.name} to ${b.name}${kind ? ': ' + (cuts ? 'cut ' : '') + label : ''}`});
        link.onclick = () => this.onSelect(link, {a, b, faults: [...new Set(all.map(rule => rule.id))]});
        const put = layer.childrenOf(link, name);
        const line = {x1: ends.from.x, y1: ends.from.y, x2: ends.to.x, y2: ends.to.y};
        put('line', {class: 'wire', ...line});
        put('line', {class: 'focus', ...line});
        const x = (ends.from.x + ends.to.x) / 2;
        const y = (ends.from.y + ends.to.y) / 2;
        if (cuts) {
          put('circle', {class: 'plate', cx: x, cy: y, r: 16});
          put('path', {d: `M${x - 9} ${y - 9}l18 18m0 -18l-18 18`});
        }
        const coming = !cuts && !isInactive && scene.preview.ofLink(a.name, b.name);
        if (coming) {
          put('line', {class: 'coming', ...line});
          drawComingTag(put, x, y + (label ? -24 : 0), ['delay', 'drop'].includes(coming) ? coming : 'next');
        }
        if (label && !isInactive) {
          const labelWidth = textWidth(label, 16);
          put('rect', {class: 'plate', x: x - labelWidth / 2 - 5, y: y + (cuts ? 14 : -12), width: labelWidth + 10, height: 23});
          put('text', {class: 'soft middle', x, y: y + (cuts ? 31 : 6)}, label);
        }
      }
    }
  }

  #drawNode(layer, scene, node, position) {
    const replica = node.replica;
    const isInactive = INACTIVE_STATES.has(node.state);
    const isLeader = !isInactive && replica?.role === 'leader';
    const isCurrentLeader = isLeader && scene.leader === node;
    const isRoleUnknown = replica?.role === 'untold';
    const isDetached = !isInactive && !isRoleUnknown && (isLeader ? !isCurrentLeader : !replica?.leader);
    const kind = isInactive ? 'gone' : isCurrentLeader ? 'leads' : isDetached ? 'apart' : '';
    const [role, detail] = describeRole(scene, node, isInactive, isCurrentLeader, this.lostVotes);
    const figure = layer.put(node.id, 'g', {class: `figure ${kind} ${termClass(replica?.term ?? 0, scene.term)}`, tabindex: 0,
      role: 'button', 'aria-label': `${node.name}: ${role}${detail && ', '}${detail}`});
    figure.onclick = () => this.onSelect(figure, {node});
    const put = layer.childrenOf(figure, node.id);
    const {x, y, r} = position;
    put('circle', {class: 'focus', cx: x, cy: y, r: r + 14});
    put('circle', {class: 'body', cx: x, cy: y, r});
    if (!isInactive && !isLeader && replica?.wait) {
      const circumference = 2 * Math.PI * (r + 8);
      put('circle', {class: 'timer', cx: x, cy: y, r: r + 8, transform: `rotate(-90 ${x} ${y})`, 'stroke-dasharray': circumference,
        'stroke-dashoffset': circumference * (1 - replica.left / replica.wait)});
    }
    const size = Math.max(16, Math.min(21, Math.floor(21 * (2 * r - 20) / textWidth(node.name, 21, 700))));
    put('text', {class: 'in strong middle', x, y: isRoleUnknown && !isInactive ? y + 7 : y - 2, style: `font-size:${size}px`}, truncate(node.name, 2 * r - 10, size, 700));
    put('text', {id: 'term', class: 'in middle', x, y: y + (r < 46 ? 18 : 22), style: `font-size:${r < 46 ? 16 : 17}px`}, isInactive ? node.state : replica && !isRoleUnknown ? `${r < 37 && replica.term > 9 ? 't' : 'term '}${replica.term}` : '');
    put('title', {}, node.name);
    const coming = !isInactive && scene.preview.ofNode(node.name);
    if (coming) {
      put('circle', {class: 'coming', cx: x, cy: y, r: r + 9});
      drawComingTag(put, x, y + (position.above || position.side ? r + 8 : -r - 8), `next: ${coming}`);
    }
    const lines = scene.members.length > 5 || scene.layout.isPhone ? [role] : [role, detail];
    lines.forEach((text, i) => {
      const offset = position.side ? (position.isLowest ? 22 : 6) + (i - (lines.length - 1) / 2) * 20 : position.above ? -r - 17 - (lines.length - 1 - i) * 21 : r + 32 + i * 21;
      const anchor = ['end', 'middle', ''][position.side + 1];
      const font = i ? [16, 400] : [17, 700];
      const label = truncate(text, position.maxLabelWidth, ...font);
      const margin = textWidth(label, ...font) / 2 + 4;
      const labelX = position.side ? x + position.side * (r + 14) : Math.max(margin, Math.min(scene.layout.width - margin, x));
      put('text', {id: `line${i}`, class: `${i ? 'soft' : 'strong'} ${anchor} over`, x: labelX, y: y + offset}, label);
    });
  }

  // --- logs ---

  /** Draws the rate of each message type instead of the logs, for an external program that does not report its state. */
  #drawMessageRates(layer, {members, traffic, layout: {logs: {x, y, step, legend}, right}}) {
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

  #drawLogs(layer, scene) {
    const {members, layout: {logs, right}} = scene;
    const height = Math.min(52, logs.step - 4);
    const nameWidth = Math.min(170, Math.max(44, ...members.map(node => textWidth(node.name, 18, 700)))) + 14;
    const hasTexts = height >= 38 && !scene.isBusy;
    const textOf = (replica, index) => hasTexts && hasEntry(replica, index) ? scene.textOf(index, termAt(replica.terms, index))
      ?.replace(/(?<= if .*)v(\d+)(?= \(refused|$)/, (whole, version) => whole + tokenMark(scene.lesson?.tokens, version)) : undefined;
    const columns = this.#layoutColumns(scene, logs.x + nameWidth, right, index =>
      Math.max(MIN_ENTRY_WIDTH, ...members.map(node => entryWidth(parseEntry(textOf(node.replica, index))))));
    layer.put('title', 'text', {class: 'strong', x: logs.x, y: logs.y, style: 'font-size:18px'}, 'Logs');
    let nextFreeX = 0;
    columns.forEach((column, i) => {
      const half = textWidth(String(column.index), 16) / 2 + 6;
      const middle = column.x + column.width / 2 - 1;
      if (middle - half >= nextFreeX) {
        layer.put(`index${i}`, 'text', {class: 'soft middle', x: middle, y: logs.y}, column.index);
        nextFreeX = middle + half;
      }
    });
    let needsLegendHint = false; // True if a row has entries to be overwritten but no space for that label.
    members.forEach((node, row) => {
      const y = logs.y + 12 + row * logs.step;
      layer.put(`name${node.id}`, 'text', {class: 'strong', x: logs.x, y: y + height / 2 + 6, style: 'font-size:18px'},
        truncate(node.name, nameWidth - 10, 18, 700));
      needsLegendHint = this.#drawLogRow(layer, node, {scene, y, height, columns, textOf}) || needsLegendHint;
    });
    if (logs.legend) {
      const hasRefused = members.some(node => columns.some(({index}) => textOf(node.replica, index)?.endsWith(REFUSED_SUFFIX)));
      this.#drawLegend(layer, logs, needsLegendHint ? '╱ will be overwritten' : hasRefused ? '✗ refused: its condition failed' : '');
    }
  }

  /** Returns the visible log indexes as columns, each as wide as its entries need. Scrolls only when the newest entry is out of view. */
  #layoutColumns(scene, left, right, widthOf) {
    const active = scene.members.filter(node => node.replica && !INACTIVE_STATES.has(node.state));
    const firstIndexFor = (end, maxWidth) => {
      let first = end;
      for (let used = widthOf(end); first > 1 && (used += widthOf(first - 1)) <= maxWidth;) {
        first--;
      }
      return Math.max(1, first);
    };
    this.maxLastIndex = Math.max(0, ...active.map(node => node.replica.last));
    const following = active.filter(node => node.replica.leader === scene.leader?.id);
    if (scene.isBusy && following.length) { // Nodes are polled at different times, so show what all followers have.
      this.first = firstIndexFor(Math.min(...following.map(node => node.replica.last)), right - left);
    } else {
      const earliest = firstIndexFor(this.maxLastIndex, right - left);
      if (this.maxLastIndex < this.first || earliest > this.first) {
        this.first = firstIndexFor(this.maxLastIndex, right - left - 2 * MIN_ENTRY_WIDTH);
      }
      const minCommitIndex = Math.min(...active.map(node => node.replica.committed)); // Start diverging logs where they still agree.
      this.first = minCommitIndex >= earliest ? Math.min(this.first, minCommitIndex) : this.first;
    }
    this.first = Math.max(this.first, Math.min(scene.lesson?.firstIndex ?? 1, ...active.map(node => node.replica.last)));
    const columns = [];
    for (let index = this.first, x = left; x + widthOf(index) <= right; x += widthOf(index++)) {
      columns.push({index, x, width: widthOf(index)});
    }
    return columns;
  }

  /** Draws one node's log. Returns true if it has entries that will be overwritten and there is no space to label them. */
  #drawLogRow(layer, node, {scene, y, height, columns, textOf}) {
    const {replica} = node;
    const putStatus = (text, x, kind) => layer.put(`say${node.id}`, 'text', {class: kind, x, y: y + height / 2 + 6}, text);
    const left = columns[0].x;
    if (scene.map.programs && replica && !replica.terms.length) {
      putStatus('no entries reported', left + 4, 'soft');
      return false;
    }
    if (!replica?.terms.length && !(replica?.last > 0 && replica.first > replica.last)) { // Otherwise the whole log is in a snapshot.
      putStatus(replica && node.state === 'older' ? `ends at entry ${replica.last} (older release)` : replica?.last === 0 ? 'empty' : 'unknown', left + 4,
        'soft');
      return false;
    }
    const firstLost = scene.lesson ? 0 : replica.lost; // In a lesson, the class predicts which entries will be overwritten.
    const held = columns.filter(column => hasEntry(replica, column.index));
    for (const {index, x, width: columnWidth} of held) {
      const isLost = firstLost > 0 && index >= firstLost;
      const term = termAt(replica.terms, index);
      const text = textOf(replica, index);
      const {write, condition, isRefused} = parseEntry(text);
      const kind = `${isLost ? 'lost' : index > replica.committed ? 'open' : isRefused ? 'refused' : ''} ${INACTIVE_STATES.has(node.state) ? 'past' : ''}`;
      const name = `entry${node.id}/${index}`;
      const box = layer.put(name, 'g', {class: `entry ${kind} ${termClass(term, scene.term)}`, 'data-index': index});
      const put = layer.childrenOf(box, name);
      const middle = {x: x + columnWidth / 2 - 1, y: y + height / 2};
      put('rect', {x: x + 1.5, y: y + 1.5, width: columnWidth - 5, height: height - 3, rx: 8});
      put('text', {x: middle.x, y: middle.y + (text ? -3 : 6)}, truncate(`${term}${condition}`, columnWidth - 8, 17, 700));
      if (text) {
        put('text', {class: 'holds', x: middle.x, y: middle.y + 14}, shortenWrite(write, columnWidth - 12));
        put('title', {}, text);
      }
      if (isLost) { // If the entry has a text, strike out only the term so that the text stays readable.
        put('path', {d: text ? `M${middle.x - 14} ${middle.y - 2}l28 -14` : `M${x + 9} ${y + height - 7}L${x + columnWidth - 12} ${y + 7}`});
      }
    }
    const lastCompacted = columns.findLast(column => column.index < replica.first);
    if (lastCompacted) {
      const put = layer.childrenOf(layer.put(`snapshot${node.id}`, 'g', {class: 'snapshot'}), `snapshot${node.id}`);
      const columnWidth = lastCompacted.x + lastCompacted.width - left;
      put('rect', {x: left, y, width: columnWidth - 3, height, rx: 8});
      put('text', {class: 'soft middle', x: left + columnWidth / 2, y: y + height / 2 + 6}, truncate('snapshot', columnWidth - 6, 16));
    }
    const lost = firstLost > 0 && held.some(column => column.index >= firstLost);
    const end = held.length ? held.at(-1).x + held.at(-1).width + 8 : left;
    if (replica.last < this.first) {
      putStatus(`ends at entry ${replica.last}, ${(this.maxLastIndex - replica.last).toLocaleString('en')} behind`, left + 4, 'soft');
    } else if (INACTIVE_STATES.has(node.state) && scene.layout.right - end > textWidth(node.state, 16)) {
      putStatus(node.state, end, 'soft');
    } else if (lost && scene.layout.right - end > textWidth('will be overwritten')) {
      putStatus('will be overwritten', end, 'badtext');
      return false;
    }
    return lost;
  }

  #drawLegend(layer, {x, legend: y}, warning) {
    const put = layer.childrenOf(layer.put('legend', 'g', {class: 'legend'}), 'legend');
    put('rect', {id: 'a', x: x + 2, y: y - 13, width: 15, height: 15, rx: 4});
    put('text', {id: 'a', class: 'soft', x: x + 26, y}, 'committed');
    put('rect', {id: 'b', class: 'open', x: x + 128, y: y - 13, width: 15, height: 15, rx: 4});
    put('text', {id: 'b', class: 'soft', x: x + 152, y}, 'not committed');
    put('text', {id: 'c', class: warning ? 'badtext' : 'soft', x: x + 290, y}, warning || 'number and colour: term');
  }

  // --- message animations ---

  /** Draws the messages that the simulation reports, each at its current position. A key in the corner replaces labels, which would overlap. */
  #drawReportedMessages(layer, scene) {
    const key = new Map();
    const drawDot = (put, symbol) => {
      put('circle', {class: 'dot', r: symbol ? 11 : 7});
      put('text', {class: 'strong middle', y: 6}, symbol);
    };
    for (const message of scene.messages) {
      const isLost = message.lost > 0 && message.lost <= scene.at;
      const [symbol, meaning] = isLost ? ['✗', 'lost'] : messageSymbol(message);
      const kind = isLost ? 'lost' : `${message.type.endsWith('reply') ? 'reply' : ''} ${termClass(Number(message.fields.term), scene.term)}`;
      const {from, to} = lineBetween(...[message.from, message.to].map(id => this.positions[scene.members.findIndex(node => node.id === id)]));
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
      dot.onpointerdown = event => { // A moving dot is gone by the time the button is released.
        event.preventDefault();
        event.stopPropagation();
        dot.onclick();
      };
      const put = layer.childrenOf(dot, name);
      put('circle', {class: 'target', r: scene.layout.isPhone ? 24 : 18});
      drawDot(put, symbol);
      key.set(meaning, {symbol, kind});
    }
    if (scene.leader && key.size) { // These two alternate quickly, so list both.
      key.delete('reply');
      key.set('heartbeat', {symbol: '', kind: termClass(scene.term, scene.term)}).set('reply', {symbol: '', kind: `reply ${termClass(scene.term, scene.term)}`});
    }
    [...key].sort(([, one], [, other]) => other.symbol.length - one.symbol.length).slice(0, 2).forEach(([meaning, {symbol, kind}], i) => {
      const row = layer.put(`key${i}`, 'g', {class: `key ${kind}`, transform: `translate(${scene.layout.messageKey.x} ${scene.layout.messageKey.y + i * 25})`});
      const put = layer.childrenOf(row, `key${i}`);
      drawDot(put, symbol);
      put('text', {class: 'soft', x: 16, y: 6}, meaning);
    });
  }

  /** Animates a message between two nodes. Shows at most one message at a time per link and direction. */
  showMessage(scene, from, to, label, kind) {
    const ends = [from, to].map(id => scene.members.findIndex(node => node.id === id));
    const name = `${from}>${to}`;
    const now = performance.now();
    if (ends.includes(-1) || now < (this.busyUntil.get(name) ?? 0) || !this.positions) {
      return;
    }
    this.busyUntil.set(name, now + 800);
    const line = lineBetween(this.positions[ends[0]], this.positions[ends[1]]);
    const lost = linkRules(scene, from, to).some(rule => rule.verb === 'cut') || INACTIVE_STATES.has(scene.members[ends[1]].state);
    animateMessage(this.messageLayer, line.from, line.to, label, kind, lost);
  }

  /**
   * Animates the recorded messages of an external program. Only one message per type and link is shown at a time, so that heartbeats do
   * not hide votes. One message of each type is labelled, preferably on a link that has no other label.
   *
   * @param sent a list of [from, to, type, lost], where from and to are node names, 'clients' or 'services'
   */
  showProgramMessages(scene, sent) {
    const now = performance.now();
    this.busyUntil.forEach((until, name) => until <= now && this.busyUntil.delete(name));
    const tryReserve = name => !this.busyUntil.has(name) && this.busyUntil.set(name, now + 800);
    const positionOf = name => this.positions?.[scene.members.findIndex(node => node.name === name)] ?? externalPositions(scene.layout)[name];
    this.hasServices ||= sent.some(([from, to]) => from === 'services' || to === 'services');
    const flights = sent.filter(([from, to, type]) => from !== to && positionOf(from) && positionOf(to) && tryReserve(`${from}>${to} ${type}`))
      .map(([from, to, type, lost]) => ({...lineBetween(positionOf(from), positionOf(to)), link: [from, to].sort().join(), type, lost}));
    for (const type of new Set(flights.map(flight => flight.type))) {
      if (tryReserve(` ${type}`)) {
        const sameType = flights.filter(flight => flight.type === type);
        (sameType.find(flight => tryReserve(flight.link)) ?? sameType[0]).label = truncate(type, 190, 17, 700);
      }
    }
    const capacity = MAX_ANIMATED_MESSAGES - this.messageLayer.childElementCount;
    flights.filter((flight, i) => i < capacity + (flight.label ? MAX_ANIMATED_MESSAGES : 0))
      .forEach(({from, to, label, lost}) => animateMessage(this.messageLayer, from, to, label, label ? 'real' : 'beat', lost));
  }
}

/** Draws the label of a fault that has not been injected yet. */
function drawComingTag(put, x, y, text) {
  const width = textWidth(text, 16) + 14;
  put('rect', {class: 'coming', x: x - width / 2, y: y - 11, width, height: 22, rx: 11});
  put('text', {class: 'coming middle', x, y: y + 5}, text);
}

/** Returns the positions of an external program's clients and services, in the corners outside the ring of nodes. */
function externalPositions({ring}) {
  const y = ring.top + ring.height + (ring.hasSideLabels ? 0 : 36);
  return {clients: {x: 52, y, r: 14}, services: {x: 2 * ring.x - 52, y, r: 14}};
}

/** Returns the positions of the nodes on a ring, with space for a two-line label above, below or beside each. */
function ringPositions(count, {ring, width: totalWidth, isPhone}) {
  const r = ring.radius;
  const start = count % 2 ? 90 + 360 / count : 180;
  const angles = Array.from({length: count}, (_, i) => (start + i * 360 / count) * Math.PI / 180);
  const heights = angles.map(angle => count < 3 ? 0 : Math.sin(angle));
  const [top, bottom] = [Math.min(...heights), Math.max(...heights)];
  return angles.map((angle, i) => {
    const x = ring.x + Math.cos(angle) * ring.radiusX;
    const y = ring.top + (count < 3 ? ring.height / 2 : r + (heights[i] - top) * (ring.height - 2 * r) / (bottom - top));
    const side = !ring.hasSideLabels ? 0 : x < ring.x - 1 ? -1 : 1;
    const maxLabelWidth = side ? Math.min(x, totalWidth - x) - r - 18 : isPhone ? 150 : Math.min(230, 2 * Math.min(x - 16, 2 * ring.x + 12 - x));
    return {x, y, r, above: heights[i] < -0.1, isLowest: heights[i] > 0.99, side, maxLabelWidth};
  });
}

/** Splits an entry's summary, such as `file=Ann if lock v3`, into the write and a short form of its version check. */
function parseEntry(text = '') {
  const isRefused = text.endsWith(REFUSED_SUFFIX);
  const summary = isRefused ? text.slice(0, -REFUSED_SUFFIX.length) : text;
  const [, write = summary, version] = summary.match(/^(.*) if (?:\S+ )?(v\d+(?: \S+)?)$/) ?? [];
  return {write, isRefused, condition: (version ? ` · if ${version}` : '') + (isRefused ? ' ✗' : '')};
}

function entryWidth({write, condition}) {
  const conditionWidth = condition ? textWidth(`00${condition}`, 17, 700) + 14 : 0;
  return Math.max(Math.min(MAX_ENTRY_WIDTH, textWidth(write, 16) + 14), Math.min(MAX_CONDITIONAL_ENTRY_WIDTH, conditionWidth));
}

/** Fits a write into the width. The key's hash tag and the TTL are left out first, so that the value stays readable. */
function shortenWrite(write, maxWidth) {
  const withoutTag = write.replace(/\{[^}=]*}:?(?=[^=])/, '…');
  return [write, withoutTag].find(each => textWidth(each, 16) <= maxWidth) ?? truncate(withoutTag.replace(/ for \d+ \w+( \d+ \w+)?$/, ''), maxWidth, 16);
}

/** Returns the symbol in a message's dot, and the explanation of that symbol. Heartbeats and acknowledgements have no symbol. */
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

function isVote({type, fields}) {
  return type === 'RequestVote reply' && fields.voteGranted === 'true';
}

function hasEntry(replica, index) {
  return replica && index >= replica.first && index <= replica.last;
}

/** Returns the endpoints of the line that connects two circles. */
export function lineBetween(one, other) {
  const length = Math.hypot(other.x - one.x, other.y - one.y);
  const [dx, dy] = [(other.x - one.x) / length, (other.y - one.y) / length];
  return {
    from: {x: one.x + dx * (one.r + 12), y: one.y + dy * (one.r + 12)},
    to: {x: other.x - dx * (other.r + 12), y: other.y - dy * (other.r + 12)},
  };
}

function linkRules(scene, from, to) {
  return scene.rules.filter(rule => rule.from === from && rule.to === to);
}

/** Returns a node's two-line label: its role or state, and a detail that explains it. */
function describeRole(scene, node, isInactive, isCurrentLeader, lostVotes) {
  const {replica} = node;
  if (isInactive) {
    const reasons = {paused: 'its process is frozen', silent: 'does not respond', new: 'never started', starting: 'loading from disk'};
    return [node.state, reasons[node.state] ?? 'not running'];
  }
  if (!replica) {
    return node.state === 'unseen' ? ['unknown', 'click to open its page'] : ['no replica yet', ''];
  }
  if (node.state === 'unseen') {
    return [replica.role, 'click to open its page'];
  }
  if (replica.role === 'untold') {
    return ['running', ''];
  }
  if (replica.role === 'leader') {
    const followerCount = activeFollowers(scene, node).length;
    return [isCurrentLeader ? 'leader' : 'old leader', followerCount ? formatCount(followerCount, 'follower') : 'no followers'];
  }
  if (replica.role === 'candidate') {
    const hasArrived = ({id}) => !lostVotes.has(`${id}/${replica.term}`) && !scene.messages.some(each => isVote(each) && each.from === id);
    const votes = scene.members.filter(other => other.replica?.term === replica.term && other.replica.vote === node.id && hasArrived(other)).length;
    return ['candidate', scene.map.programs && !replica.vote ? '' : `${votes} of ${scene.members.length} votes`];
  }
  const voted = replica.vote && `voted for ${replica.vote === node.id ? 'itself' : scene.name(replica.vote)}`;
  if (replica.role === 'pre-candidate' || !replica.leader) {
    const isElection = voted && scene.members.some(other => other.id === replica.vote && other.replica?.role === 'candidate');
    const hasLost = replica.vote === node.id && replica.role === 'follower' && termAt(replica.terms, replica.last) < replica.term;
    const hasRefused = !replica.vote && scene.members.some(other => other.replica?.term === replica.term && other.replica.vote === other.id);
    return [replica.role, isElection ? voted : hasRefused && !scene.leader ? 'refused its vote' : hasLost ? 'lost the election' : 'knows no leader'];
  }
  return [replica.role, replica.role === 'forgetful' ? 'recovering its data' : replica.vote === replica.leader ? voted : `follows ${scene.name(replica.leader)}`];
}

/** Returns the nodes that currently follow the leader. The leader itself detects a lost follower only after an election timeout. */
export function activeFollowers(scene, leader) {
  const isCut = id => [...linkRules(scene, leader.id, id), ...linkRules(scene, id, leader.id)].some(rule => rule.blocksLink);
  return scene.members.filter(node => node !== leader && !INACTIVE_STATES.has(node.state) && !isCut(node.id) && node.replica?.leader === leader.id);
}

export function termAt(terms, index) {
  let found = 0;
  for (const [first, term] of terms) {
    if (first <= index) {
      found = term;
    }
  }
  return found;
}
