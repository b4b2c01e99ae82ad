import {describeRequest, drawArrow} from './clientfigure.js';
import {formatCount, textWidth, truncate} from './drawing.js';
import {select} from './picture.js';
import {SLOT_COUNT, hashSlot} from './shardmodel.js';
import {PHASES} from './shardpanel.js';

/** Draws two groups with their nodes, one shard and its keys, that shard's migration, and the client. */
const BOX = {width: 500, height: 250};
const MAX_KEY_MARKS = 24;
const TRANSFERS = {copy: 'all keys', 'catch-up': 'new writes', freeze: 'last writes'};

const WIDE = {
  viewBox: '0 0 1280 470', top: {x: 190, width: 900}, boxes: [{x: 40, y: 64}, {x: 740, y: 64}], client: {x: 640, y: 424},
  transfer: [{x: 550, y: 226}, {x: 730, y: 226}], transferLabel: {x: 640, y: 262},
};
const NARROW = {
  viewBox: '0 0 520 790', top: {x: 10, width: 500}, boxes: [{x: 10, y: 60}, {x: 10, y: 364}], client: {x: 260, y: 656},
  transfer: [{x: 150, y: 314}, {x: 150, y: 360}], transferLabel: {x: 260, y: 344},
};

/** Draws the figure, and returns its view box. */
export function drawGroups(layer, context) {
  const {figure, slide, model, isNarrow} = context;
  const layout = isNarrow ? NARROW : WIDE;
  const shard = model.shards[figure.shard];
  const groups = figure.groups.map(name => model.groups.find(group => group.name === name)).filter(Boolean).slice(0, 2);
  // The migration that the cleanup of an earlier lesson has left behind goes the other way.
  const move = shard.move?.from === groups[0]?.id && shard.move.to === groups[1]?.id ? shard.move : null;
  if (figure.groups.includes('controller')) {
    drawController(layer, model.controller, layout.top, context);
  } else if (move) {
    drawPhases(layer, move.phase ? PHASES.indexOf(move.phase) : PHASES.length, layout.top);
  }
  groups.forEach((group, i) => {
    drawGroup(layer, group, layout.boxes[i], context);
    drawShard(layer, `shard${i}`, describeShard(shard, move, group), layout.boxes[i]);
    drawOtherShards(layer, group, layout.boxes[i], context);
  });
  if (TRANSFERS[move?.phase]) {
    drawArrow(layer, 'transfer', 'ok', ...layout.transfer);
    layer.put('transferLabel', 'text', {class: 'middle', ...layout.transferLabel}, TRANSFERS[move.phase]);
  }
  if (/^move /.test(slide.command) && slide.result.startsWith('error')) {
    drawArrow(layer, 'refusedMove', 'failed', ...layout.transfer);
    layer.put('refusedMoveLabel', 'text', {class: 'bad strong middle', ...layout.transferLabel}, 'move fails');
  } else if (slide.command === 'check stop' && !isNarrow) {
    layer.put('verdict', 'text', {class: 'strong', x: 40, y: 368}, 'The checker:');
    layer.put('verdictResult', 'text', {x: 40, y: 402}, truncate(slide.result, 460, 24));
  }
  drawClient(layer, groups, layout, context);
  return layout.viewBox;
}

function drawPhases(layer, current, {x, width}) {
  const step = width / PHASES.length;
  PHASES.forEach((phase, i) => {
    const put = layer.childrenOf(layer.put(phase, 'g', {class: `phase ${i < current ? 'done' : i === current ? 'current' : ''}`}), phase);
    put('rect', {x: x + i * step + 3, y: 8, width: step - 6, height: 42, rx: 8});
    put('text', {class: 'middle', x: x + (i + 0.5) * step, y: 37, style: `font-size:${step < 120 ? 18 : 24}px`}, phase.replace('-', ' '));
  });
}

function drawController(layer, controller, {x, width}, context) {
  const left = x + width / 2 - BOX.width / 2;
  layer.put('controller', 'rect', {class: `box cold ${controller.problem ? 'down' : ''}`, x: left, y: 4, width: BOX.width, height: 52, rx: 12});
  layer.put('controllerName', 'text', {class: 'strong', x: left + 14, y: 38}, 'controller');
  controller.nodes.slice(0, 5).forEach((node, i) => drawNode(layer, {...controller, colour: 'cold'}, node, {x: left + 176 + i * 52, y: 30, r: 22}, context));
  layer.put('controllerState', 'text', {class: `end ${controller.problem ? 'bad strong' : 'soft'}`, x: left + BOX.width - 14, y: 38}, controller.problem || 'available');
}

function drawGroup(layer, group, {x, y}, context) {
  const {id, name, colour, shape, nodes, problem} = group;
  layer.put(`box${id}`, 'rect', {class: `box ${colour} ${problem ? 'down' : ''}`, x, y, ...BOX, rx: 16});
  layer.put(`symbol${id}`, 'path', {class: `shape ${colour}`, d: shape(x + 32, y + 36, 12)});
  layer.put(`name${id}`, 'text', {class: `own strong ${colour}`, x: x + 54, y: y + 46, style: 'font-size:30px'}, truncate(name, 110, 30, 700));
  layer.put(`problem${id}`, 'text', {class: 'bad strong', x: x + 20, y: y + 84, style: 'font-size:20px'}, problem);
  const step = Math.min(100, 320 / nodes.length);
  nodes.forEach((node, i) => {
    const position = {x: x + BOX.width - 8 - (nodes.length - i - 0.5) * step, y: y + 42, r: Math.min(30, step / 2 - 3)};
    const state = drawNode(layer, group, node, position, context);
    layer.put(`role${id}/${node.id}`, 'text', {class: `middle ${node.isDown ? 'bad' : 'soft'}`, x: position.x, y: y + 95, style: 'font-size:20px'}, state);
  });
}

/** Draws a node that can be clicked, and returns the word for its state or role. */
function drawNode(layer, group, node, {x, y, r}, {frame, scene}) {
  const reported = frame.nodes.find(each => each.id === node.id);
  const isLeader = node.name === group.leader;
  const state = node.isDown ? reported?.state ?? 'down' : isLeader ? 'leader' : '';
  const name = `node${group.id}/${node.id}`;
  const element = layer.put(name, 'g', {class: `node ${group.colour} ${node.isDown ? 'down' : isLeader ? 'leads' : ''}`, tabindex: 0, role: 'button',
    'aria-label': `${node.name}: ${state || 'follower'} in ${group.name}`});
  element.onclick = () => select(element, {node: {id: node.id, name: node.name, state: reported?.state}});
  const put = layer.childrenOf(element, name);
  put('circle', {class: 'body', cx: x, cy: y, r});
  put('text', {class: 'strong middle', x, y: y + 8, style: `font-size:${r < 26 ? 20 : 24}px`}, truncate(node.name, 2 * r - 6, 20, 700));
  if (!node.isDown && scene.preview.ofNode(node.name)) {
    put('circle', {class: 'coming', cx: x, cy: y, r: r + 6});
  }
  return !node.isDown && scene.preview.ofNode(node.name) ? `next: ${scene.preview.ofNode(node.name)}` : state;
}

/** Returns what a group has of the shard: its state, and the share of the keys. */
function describeShard(shard, move, group) {
  const common = {id: shard.id, keys: shard.keys, style: group};
  const isCopying = !!TRANSFERS[move?.phase];
  if (isCopying && group.id === move.to) {
    const share = move.phase !== 'copy' ? 1 : move.total ? move.copied / move.total : 0;
    return {...common, share, state: move.phase === 'copy' ? `${Math.round(100 * share)} % copied` : 'copy', kind: 'copy'};
  } else if (isCopying && move.phase === 'freeze') {
    return {...common, share: 1, state: 'frozen', kind: 'blocked'};
  } else if (group === shard.server) {
    return {...common, share: 1, state: group.problem ? 'unavailable' : 'serving', kind: group.problem ? 'blocked' : ''};
  }
  return move?.phase ? {...common, share: 1, state: 'old copy', kind: 'copy'} : move && {...common, share: 0, state: 'moved', kind: 'gone'};
}

function drawShard(layer, name, shard, box) {
  if (!shard) {
    return;
  }
  const [x, y] = [box.x + 18, box.y + 108];
  const put = layer.childrenOf(layer.put(name, 'g', {class: `held ${shard.kind}`}), name);
  put('rect', {x, y, width: 300, height: 128, rx: 10});
  put('text', {class: 'strong', x: x + 14, y: y + 30}, `shard ${shard.id}`);
  put('text', {class: 'state strong end', x: x + 288, y: y + 30}, shard.state);
  const marks = Array.from({length: Math.round(Math.min(MAX_KEY_MARKS, shard.keys) * shard.share)},
    (_, i) => shard.style.shape(x + 26 + i % 12 * 22.5, y + 54 + Math.floor(i / 12) * 24, 8));
  put('path', {class: `shape ${shard.style.colour}`, d: marks.join('')});
  put('text', {class: 'soft', x: x + 14, y: y + 116}, shard.share === 1 ? formatCount(shard.keys, 'key') : '');
}

function drawOtherShards(layer, group, box, {figure, model}) {
  const others = model.shards.filter(shard => shard.id !== figure.shard && shard.server === group);
  const rate = others.reduce((sum, shard) => sum + shard.rate, 0);
  const x = box.x + 410;
  layer.put(`others${group.id}`, 'text', {class: 'soft middle', x, y: box.y + 138}, `${others.length} other`);
  layer.put(`othersNoun${group.id}`, 'text', {class: 'soft middle', x, y: box.y + 164}, others.length === 1 ? 'shard' : 'shards');
  if (group.problem) {
    layer.put(`othersDown${group.id}`, 'text', {class: 'bad strong middle', x, y: box.y + 204, style: 'font-size:22px'}, 'unavailable');
  } else if (rate >= 10) { // The lesson's own requests are not a load.
    layer.put(`rate${group.id}`, 'text', {class: `own strong middle ${group.colour}`, x, y: box.y + 202, style: 'font-size:30px'}, rate);
    layer.put(`rateUnit${group.id}`, 'text', {class: 'soft middle', x, y: box.y + 228}, 'requests/s');
  }
}

/** Draws the client with an arrow and the requests for each group. A request that was redirected appears at both. */
function drawClient(layer, groups, layout, {figure, slide, model, isNarrow}) {
  const {x, y} = layout.client;
  const cached = model.byId.get(slide.cachedGroup);
  const requests = slide.requests.flatMap(request => {
    const shard = model.shards[Math.floor(hashSlot(request.command.split(' ')[1] ?? '') * model.shards.length / SLOT_COUNT)];
    const group = model.byId.get(request.group) ?? (request.other && cached || shard.server || shard.owner);
    const refusal = request.attempts > 1 && cached && cached !== group && {...request, group: cached, state: 'failed', reply: 'wrong group', step: '1. '};
    return [refusal, {...request, group, step: refusal ? '2. ' : ''}].filter(Boolean);
  });
  if (!requests.length && !cached) {
    return;
  }
  let row = 0;
  groups.forEach((group, i) => {
    const own = requests.filter(request => request.group === group).slice(isNarrow ? -1 : -2);
    const side = i ? 1 : -1;
    if (own.length && !isNarrow) {
      drawArrow(layer, `request${i}`, own.at(-1).state, {x: x + side * 100, y: y - 34}, {x: x + side * 190, y: 320}, {x: x + side * 180, y: y - 50});
    }
    own.forEach((request, j) => layer.put(`line${i}/${j}`, 'text', {
      class: `request strong ${request.state} ${isNarrow ? 'middle' : i ? '' : 'end'}`,
      x: isNarrow ? x : x + side * 210, y: isNarrow ? y + 72 + 30 * row++ : 368 + 34 * j,
    }, request.step + (isNarrow ? `${group.name}: ` : '') + describeRequest(request, 410, 24)));
  });
  const mapped = requests.findLast(request => request.other && request.state === 'ok')?.group ?? cached;
  const map = mapped ? `its map: shard ${figure.shard} → ${mapped.name}` : '';
  const isStale = mapped && mapped !== model.shards[figure.shard].owner;
  const width = Math.max(220, textWidth(map, 22) + 60);
  const put = layer.childrenOf(layer.put('client', 'g', {class: 'client'}), 'client');
  put('rect', {x: x - width / 2, y: y - 36, width, height: map ? 72 : 52, rx: map ? 36 : 26});
  put('text', {class: 'strong middle', x, y: y - (map ? 6 : 2)}, mapped && !cached ? 'new client' : 'client');
  put('text', {id: 'map', class: `middle ${isStale ? 'bad' : 'soft'}`, x, y: y + 22}, map);
}

/** Draws each group's requests per second as a bar with a segment for each shard, and returns the view box. */
export function drawLoad(layer, {model: {groups, shards}, isNarrow}) {
  const [left, width, step] = isNarrow ? [20, 480, 130] : [170, 740, Math.min(120, 380 / groups.length)];
  const total = Math.max(10, groups.reduce((sum, group) => sum + group.rate, 0));
  layer.put('title', 'text', {class: 'strong', x: isNarrow ? left : 60, y: 46}, 'Requests per second, by shard');
  groups.forEach((group, i) => {
    const y = 80 + step * i + (isNarrow ? 44 : 0);
    const height = step * (isNarrow ? 0.45 : 0.66);
    const labelY = isNarrow ? y - 14 : y + height / 2 + 10;
    const busy = shards.filter(shard => shard.server === group && shard.rate);
    layer.put(`symbol${i}`, 'path', {class: `shape ${group.colour}`, d: group.shape(isNarrow ? 32 : 72, labelY - 10, 12)});
    layer.put(`name${i}`, 'text', {class: `own strong ${group.colour}`, x: isNarrow ? 54 : 96, y: labelY, style: 'font-size:30px'}, truncate(group.name, 70, 30, 700));
    let x = left;
    for (const shard of busy) {
      const length = shard.rate / total * width;
      layer.put(`shard${shard.id}`, 'rect', {class: `shape edged ${group.colour}`, x, y, width: length, height, rx: 4});
      if (length > 130) {
        layer.put(`label${shard.id}`, 'text', {class: 'on strong middle', x: x + length / 2, y: y + height / 2 + 8}, `shard ${shard.id}`);
      }
      x += length;
    }
    layer.put(`rate${i}`, 'text', {class: busy.length ? 'strong' : 'soft', x: isNarrow ? 140 : x + 16, y: labelY - 2},
      busy.length ? `${group.rate}/s in ${formatCount(busy.length, 'busy shard')}` : `idle, with ${formatCount(group.shards, 'shard')}`);
  });
  return isNarrow ? `0 0 520 ${80 + step * groups.length}` : '0 0 1280 470';
}
