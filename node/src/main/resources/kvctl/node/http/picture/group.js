import {Layer, formatCount, animateMessage, overlaps, reducedMotion, tokenMark, truncate, termClass, textBox, textWidth} from './drawing.js';

/** Draws one Raft group: its nodes and their roles, the links between them, and their logs. */
const ENTRY_WIDTHS = {min: 56, max: 136, maxConditional: 210};
const LARGE_ENTRY_WIDTHS = {min: 112, max: 200, maxConditional: 270};
const LESSON_WRITE = /^lesson(\.tmp\d+)?=/;
const HEARTBEAT_KEY_MS = 3000;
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
    this.obstacles = [];        // the circles and rectangles of nodes and labels, which arrows and other labels must avoid
    this.messageLabels = [];    // {box, until} of the labels of animated messages
    this.heartbeatAt = -Infinity;
    this.lostVotes = new Set(); // 'voter/term' of each vote that was lost on its way to the candidate
  }

  hide() {
    for (const layer of [this.links, this.nodes, this.reportedMessages, this.logs]) {
      layer.draw(() => {});
    }
    this.messageLayer.replaceChildren();
  }

  /** Draws the scene, and adds to it what other scripts need to draw on top: its `obstacles`, and the `logEnds` by node id. */
  draw(scene) {
    this.positions = ringPositions(scene.members.length, scene.layout);
    this.obstacles = scene.obstacles = [];
    scene.logEnds = new Map();
    [this.links.root, this.nodes.root, this.messageLayer, this.reportedMessages.root].forEach(root => setFontSize(root, scene.layout.ring));
    setFontSize(this.logs.root, scene.layout.logs);
    scene.messages.filter(isVote).forEach(({from, fields, lost}) => this.lostVotes[lost ? 'add' : 'delete'](`${from}/${fields.term}`));
    this.links.draw(layer => this.#drawLinks(layer, scene));
    this.nodes.draw(layer => scene.members.forEach((node, i) => this.#drawNode(layer, scene, node, this.positions[i])));
    this.reportedMessages.draw(layer => this.#drawReportedMessages(layer, scene));
    this.logs.draw(layer => {
      scene.hasNoRoles ? this.#drawMessageRates(layer, scene) : this.#drawLogs(layer, scene);
      Object.entries(externalPositions(scene.layout)).filter(([name]) => scene.traffic && (name === 'clients' || this.hasServices))
        .forEach(([name, {x, y}]) => {
          layer.put(name, 'text', {class: 'soft middle', x, y: y + 6}, name);
          this.obstacles.push(textBox({x, y: y + 6}, textWidth(name, 16), 16));
        });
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

  /** Draws a node. A leader is filled and has a crown, whatever its term. A candidate is a square, and a follower is a circle. */
  #drawNode(layer, scene, node, position) {
    const replica = node.replica;
    const isInactive = INACTIVE_STATES.has(node.state);
    const isLeader = !isInactive && replica?.role === 'leader';
    const isCurrentLeader = isLeader && scene.leader === node;
    const isRoleUnknown = replica?.role === 'untold';
    const isDetached = !isInactive && !isRoleUnknown && (isLeader ? !isCurrentLeader : !replica?.leader);
    const isCandidate = !isInactive && /candidate/.test(replica?.role);
    const kind = `${isInactive ? 'gone' : isCurrentLeader ? 'leads' : isDetached ? 'apart' : ''} ${isLeader ? 'leader' : isCandidate ? replica.role : ''}`;
    const [role, detail] = describeRole(scene, node, isInactive, isCurrentLeader, this.lostVotes);
    const figure = layer.put(node.id, 'g', {class: `figure ${kind} ${termClass(replica?.term ?? 0, scene.term)}`, tabindex: 0,
      role: 'button', 'aria-label': `${node.name}: ${role}${detail && ', '}${detail}`});
    figure.onclick = () => this.onSelect(figure, {node});
    const put = layer.childrenOf(figure, node.id);
    const {x, y, r} = position;
    put('circle', {class: 'focus', cx: x, cy: y, r: r + 14});
    put('path', {class: 'square', d: isCandidate ? outline(position, -2, true) : ''}); // Always present, so that it stays below the texts.
    put('circle', {class: 'body', cx: x, cy: y, r: isLeader ? r + 6 : r});
    if (!isInactive && !isLeader && replica?.wait) {
      put('path', {class: 'timer', d: outline(position, isCandidate ? 6 : 8, isCandidate), pathLength: 100, 'stroke-dasharray': 100,
        'stroke-dashoffset': 100 * (1 - replica.left / replica.wait)});
    }
    this.obstacles.push({x, y, r: isCandidate ? 1.36 * r : r + 10});
    drawNodeContents(put, scene, node, position, isLeader);
    const coming = !isInactive && scene.preview.ofNode(node.name);
    if (coming) {
      put('circle', {class: 'coming', cx: x, cy: y, r: r + 9});
      drawComingTag(put, scene, x, y + (position.above || position.side ? r + 14 : -r - 14), `next: ${coming}`);
    }
    this.#drawNodeLabel(put, scene.layout, position, scene.members.length > 5 || scene.layout.isPhone ? [role] : [role, detail]);
  }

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
    const height = Math.min(logs.fontSize ? 72 : 52, logs.step - 4);
    const [size, nameSize] = logs.fontSize ? [logs.fontSize, logs.fontSize + 2] : [16, 18];
    const nameWidth = Math.min(170, Math.max(44, ...members.map(node => textWidth(node.name, nameSize, 700)))) + 14;
    const hasTexts = height >= 2 * size + 6 && !scene.isBusy;
    const textOf = (replica, index) => hasTexts && hasEntry(replica, index) ? scene.textOf(index, termAt(replica.terms, index))
      ?.replace(/(?<= if .*)v(\d+)(?= \(refused|$)/, (whole, version) => whole + tokenMark(scene.lesson?.tokens, version)) : undefined;
    scene.omitsKey = !!logs.fontSize && !hasWritesToOtherKeys(scene);
    const columns = this.#layoutColumns(scene, logs.x + nameWidth, right, index =>
      Math.max(...members.map(node => entryWidth(parseEntry(textOf(node.replica, index), scene), logs))));
    layer.put('title', 'text', {class: 'strong', x: logs.x, y: logs.y, style: `font-size:${nameSize}px`}, 'Logs');
    let nextFreeX = 0;
    columns.forEach((column, i) => {
      const half = textWidth(String(column.index), size) / 2 + 6;
      const middle = column.x + column.width / 2 - 1;
      if (middle - half >= nextFreeX) {
        layer.put(`index${i}`, 'text', {class: 'soft middle', x: middle, y: logs.y}, column.index);
        nextFreeX = middle + half;
      }
    });
    let needsLegendHint = false; // True if a row has entries to be overwritten but no space for that label.
    members.forEach((node, row) => {
      const y = logs.y + 12 + row * logs.step;
      layer.put(`name${node.id}`, 'text', {class: 'strong', x: logs.x, y: y + height / 2 + 6, style: `font-size:${nameSize}px`},
        truncate(node.name, nameWidth - 10, nameSize, 700));
      needsLegendHint = this.#drawLogRow(layer, node, {scene, y, height, columns, textOf}) || needsLegendHint;
    });
    if (logs.legend) {
      const hasRefused = members.some(node => columns.some(({index}) => textOf(node.replica, index)?.endsWith(REFUSED_SUFFIX)));
      this.#drawLegend(layer, logs, needsLegendHint ? '╱ will be overwritten' : hasRefused ? logs.fontSize ? '✗ condition failed' : '✗ refused: its condition failed' : '');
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
        this.first = firstIndexFor(this.maxLastIndex, right - left - 2 * ENTRY_WIDTHS.min);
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
    const size = scene.layout.logs.fontSize ?? 16;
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
      const {write, condition, isRefused} = parseEntry(text, scene);
      const kind = `${isLost ? 'lost' : index > replica.committed ? 'open' : isRefused ? 'refused' : ''} ${INACTIVE_STATES.has(node.state) ? 'past' : ''}`;
      const name = `entry${node.id}/${index}`;
      const box = layer.put(name, 'g', {class: `entry ${kind} ${termClass(term, scene.term)}`, 'data-index': index});
      const put = layer.childrenOf(box, name);
      const middle = {x: x + columnWidth / 2 - 1, y: y + height / 2};
      put('rect', {x: x + 1.5, y: y + 1.5, width: columnWidth - 5, height: height - 3, rx: 8});
      const isLarge = size > 16;
      const heading = isLarge && !condition ? `term ${term}` : `${term}${condition}`;
      put('text', {x: middle.x, y: middle.y + (text ? isLarge ? -5 : -3 : size / 3)}, truncate(heading, columnWidth - 8, isLarge ? size : 17, isLarge ? 400 : 700));
      if (text) {
        put('text', {class: 'holds', x: middle.x, y: middle.y + (isLarge ? 18 : 14)}, shortenWrite(write, columnWidth - 12, size));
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
      put('text', {class: 'soft middle', x: left + columnWidth / 2, y: y + height / 2 + 6}, truncate('snapshot', columnWidth - 6, size));
    }
    const lost = firstLost > 0 && held.some(column => column.index >= firstLost);
    const end = held.length ? held.at(-1).x + held.at(-1).width + 8 : left;
    scene.logEnds.set(node.id, {x: end, y: y + height / 2});
    if (replica.last < this.first) {
      putStatus(`ends at entry ${replica.last}, ${(this.maxLastIndex - replica.last).toLocaleString('en')} behind`, left + 4, 'soft');
    } else if (INACTIVE_STATES.has(node.state) && scene.layout.right - end > textWidth(node.state, size)) {
      putStatus(node.state, end, 'soft');
    } else if (lost && scene.layout.right - end > textWidth('will be overwritten')) {
      putStatus('will be overwritten', end, 'badtext');
      return false;
    }
    return lost;
  }

  #drawLegend(layer, {x, legend: y, fontSize}, warning) {
    const put = layer.childrenOf(layer.put('legend', 'g', {class: 'legend'}), 'legend');
    const scale = (fontSize ?? 16) / 16;
    const square = {y: y - 13 * scale, width: 15 * scale, height: 15 * scale, rx: 4};
    put('rect', {id: 'a', x: x + 2, ...square});
    put('text', {id: 'a', class: 'soft', x: x + 26 * scale, y}, 'committed');
    put('rect', {id: 'b', class: 'open', x: x + 128 * scale, ...square});
    put('text', {id: 'b', class: 'soft', x: x + 152 * scale, y}, 'not committed');
    put('text', {id: 'c', class: warning ? 'badtext' : 'soft', x: x + 290 * scale, y}, warning || (fontSize ? '' : 'number and colour: term'));
  }

  // --- message animations ---

  /** Draws the messages that the simulation reports, each at its current position. A key in the corner replaces labels, which would overlap. */
  #drawReportedMessages(layer, scene) {
    const key = new Map();
    const size = scene.layout.ring.fontSize ?? 17;
    const drawDot = (put, symbol) => {
      put('circle', {class: 'dot', r: symbol ? size * 0.62 : 7});
      put('text', {class: 'strong middle', y: size / 3}, symbol);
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
    const heartbeat = scene.lesson ? 'empty heartbeat' : 'heartbeat';
    if (scene.leader && key.size) { // These two alternate quickly, so list both.
      key.delete('reply');
      key.delete('heartbeat');
      key.set(heartbeat, {symbol: '', kind: termClass(scene.term, scene.term)}).set('reply', {symbol: '', kind: `reply ${termClass(scene.term, scene.term)}`});
    } else if (scene.leader && performance.now() - this.heartbeatAt < HEARTBEAT_KEY_MS) {
      key.set(heartbeat, {symbol: '', kind: 'beat'});
    }
    const rows = [...key].sort(([, one], [, other]) => other.symbol.length - one.symbol.length);
    if (this.links.root.querySelector('.clogged')) {
      rows.unshift(['held back', {kind: 'clogged'}]);
    }
    rows.slice(0, 2).forEach(([meaning, {symbol, kind}], i) => {
      const [x, y] = [scene.layout.messageKey.x, scene.layout.messageKey.y + i * (size + 7)];
      const put = layer.childrenOf(layer.put(`key${i}`, 'g', {class: `key ${kind}`, transform: `translate(${x} ${y})`}), `key${i}`);
      kind === 'clogged' ? put('path', {d: pauseSymbol(0, 0)}) : drawDot(put, symbol);
      put('text', {class: 'soft', x: size - 1, y: size / 3}, meaning);
      this.obstacles.push(textBox({x: x - 14, y: y + size / 3}, 10 * size, size, 1));
    });
  }

  /** Returns {text, x, y} for a label next to a link, or undefined if the label would cover a node or another label everywhere. */
  #placeMessageLabel({layout: {ring, logs, width: totalWidth}}, {from, to}, fullText) {
    if (!fullText) {
      return undefined;
    }
    const now = performance.now();
    this.messageLabels = this.messageLabels.filter(each => each.until > now);
    const taken = [...this.obstacles, ...this.messageLabels.map(each => each.box)];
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
    const lost = linkRules(scene, from, to).some(rule => rule.blocksLink) || INACTIVE_STATES.has(scene.members[ends[1]].state);
    this.heartbeatAt = kind === 'beat' ? now : this.heartbeatAt;
    animateMessage(this.messageLayer, line.from, line.to, this.#placeMessageLabel(scene, line, label), kind, lost);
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
        (sameType.find(flight => tryReserve(flight.link)) ?? sameType[0]).label = type;
      }
    }
    const capacity = MAX_ANIMATED_MESSAGES - this.messageLayer.childElementCount;
    flights.filter((flight, i) => i < capacity + (flight.label ? MAX_ANIMATED_MESSAGES : 0))
      .forEach(({from, to, label, lost}) => animateMessage(this.messageLayer, from, to, this.#placeMessageLabel(scene, {from, to}, label), label ? 'real' : 'beat', lost));
  }
}

/** Sets the size of all text below an element to that of a part of the layout, or to the stylesheet's sizes if the part has none. */
function setFontSize(element, {fontSize}) {
  element.style.setProperty('--size', fontSize ? `${fontSize}px` : '');
  element.classList.toggle('enlarged', !!fontSize);
}

/** Returns the path of a circle or a rounded square, `margin` outside a node. The path runs clockwise from the top. */
function outline({x, y, r}, margin, isSquare) {
  const half = r + margin;
  const corner = isSquare ? 14 + margin : half;
  const edge = half - corner;
  const turn = (dx, dy) => `a${corner} ${corner} 0 0 1 ${dx * corner} ${dy * corner}`;
  return `M${x} ${y - half}h${edge}${turn(1, 1)}v${2 * edge}${turn(-1, 1)}h${-2 * edge}${turn(-1, -1)}v${-2 * edge}${turn(1, -1)}Z`;
}

function pauseSymbol(x, y) {
  return `M${x - 5} ${y - 10}v20m10 0v-20`;
}

/** Draws what is inside a node: its name, its term or its state, and the crown of a leader. */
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

/** Draws the label of a fault that has not been injected yet. */
function drawComingTag(put, {layout: {ring: {fontSize = 16}}}, x, y, text) {
  const [width, height] = [textWidth(text, fontSize) + 14, fontSize + 6];
  put('rect', {class: 'coming', x: x - width / 2, y: y - height / 2, width, height, rx: height / 2});
  put('text', {class: 'coming middle', x, y: y + fontSize / 3}, text);
}

/** Returns the positions of an external program's clients and services, in the corners outside the ring of nodes. */
function externalPositions({ring}) {
  const y = ring.hasApex ? ring.top + 14 : ring.top + ring.height + (ring.hasSideLabels ? 0 : 36);
  return {clients: {x: 52, y, r: 14}, services: {x: 2 * ring.x - (ring.hasApex ? 28 : 52), y, r: 14}};
}

/**
 * Returns the positions of the nodes on a ring, with space for a two-line label above, below or next to each. A ring with an apex has a
 * node at the top, which leaves a gap without labels on the right, where the arrow of a lesson's client enters.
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
    const isHighest = ring.hasApex && count > 2 && heights[i] < top + 0.01;
    const side = !ring.hasSideLabels && !isHighest ? 0 : x < ring.x - 1 ? -1 : 1;
    const maxLabelWidth = side ? Math.min(x, (isHighest ? 2 * ring.x : totalWidth) - x) - r - 18 : isPhone ? 150 :
      Math.min(230, 2 * Math.min(x - 4, 2 * ring.x + 12 - x));
    return {x, y, r, above: heights[i] < (ring.hasApex ? 0.1 : -0.1), isLowest: heights[i] > 0.99, isHighest, side, maxLabelWidth};
  });
}

/** Returns whether the recent entries of a lesson write any key but the lesson's own. Otherwise the entries need not name the key. */
function hasWritesToOtherKeys({members, lesson, textOf}) {
  return members.some(({replica}) => replica && Array.from({length: 8}, (_, back) => replica.last - back)
    .filter(index => index >= lesson?.firstIndex).map(index => textOf(index, termAt(replica.terms, index)) ?? '')
    .some(text => text.includes('=') && !LESSON_WRITE.test(text)));
}

/** Splits an entry's summary, such as `file=Ann if lock v3`, into the write and a short form of its version check. */
export function parseEntry(text = '', {omitsKey}) {
  const isRefused = text.endsWith(REFUSED_SUFFIX);
  const summary = (isRefused ? text.slice(0, -REFUSED_SUFFIX.length) : text).replace(omitsKey ? LESSON_WRITE : '', '');
  const [, write = summary, version] = summary.match(/^(.*) if (?:\S+ )?(v\d+(?: \S+)?)$/) ?? [];
  return {write, isRefused, condition: (version ? ` · if ${version}` : '') + (isRefused ? ' ✗' : '')};
}

function entryWidth({write, condition}, {fontSize}) {
  const {min, max, maxConditional} = fontSize ? LARGE_ENTRY_WIDTHS : ENTRY_WIDTHS;
  const conditionWidth = condition ? textWidth(`00${condition}`, fontSize ?? 17, fontSize ? 400 : 700) + 14 : 0;
  return Math.max(min, Math.min(max, writeWidth(write, fontSize ?? 16) + 14), Math.min(maxConditional, conditionWidth));
}

/** Returns the width of a write, which is bold in large entries. */
function writeWidth(write, size) {
  return textWidth(write, size, size > 16 ? 700 : 400);
}

/** Fits a write into the width. The key's hash tag and the TTL are left out first, so that the value stays readable. */
function shortenWrite(write, maxWidth, size) {
  const withoutTag = write.replace(/\{[^}=]*}:?(?=[^=])/, '…');
  return [write, withoutTag].find(each => writeWidth(each, size) <= maxWidth) ??
    truncate(withoutTag.replace(/ for \d+ \w+( \d+ \w+)?$/, ''), maxWidth, size, size > 16 ? 700 : 400);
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

export function hasEntry(replica, index) {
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
    const reasons = {paused: 'process is frozen', silent: 'requests time out', new: 'never started', starting: 'loading its data'};
    return [node.state === 'silent' ? node.condition : node.state, reasons[node.state] ?? 'not running'];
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
    const hasArrived = ({id}) => !lostVotes.has(`${id}/${replica.term}`) && !scene.messages.some(each => isVote(each) && each.from === id);
    const votes = scene.members.filter(other => other.replica?.term === replica.term && other.replica.vote === node.id && hasArrived(other)).length;
    return ['candidate', scene.map.programs && !replica.vote ? '' : `${votes} of ${scene.members.length} votes`];
  }
  const voted = replica.vote && `voted for ${replica.vote === node.id ? 'itself' : scene.name(replica.vote)}`;
  if (replica.role === 'pre-candidate' || !replica.leader) {
    const awaitsWinner = replica.vote === scene.leader?.id && replica.role === 'follower' && termAt(replica.terms, replica.last) < replica.term;
    const isElection = voted && (awaitsWinner || scene.members.some(other => other.id === replica.vote && other.replica?.role === 'candidate'));
    const hasLost = replica.vote === node.id && replica.role === 'follower' && termAt(replica.terms, replica.last) < replica.term;
    const hasRefused = !replica.vote && scene.members.some(other => other.replica?.term === replica.term && other.replica.vote === other.id);
    return [replica.role, isElection ? voted : hasRefused && !scene.leader ? 'refused its vote' : hasLost ? 'lost the election' : 'knows no leader'];
  }
  return [replica.role, replica.role === 'recovering' ? 'copies lost data' : replica.vote === replica.leader ? voted : `follows ${scene.name(replica.leader)}`];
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
