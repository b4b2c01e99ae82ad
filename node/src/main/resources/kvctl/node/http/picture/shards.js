import {Layer, count, short, width} from './drawing.js';

/** All groups: which has which shard, and what moves. */
export class Shards {
  constructor(svg) {
    this.cards = new Layer(svg);
    this.tiles = new Layer(svg);
    this.words = new Layer(svg);
  }

  hide() {
    for (const layer of [this.cards, this.tiles, this.words]) {
      layer.draw(() => {});
    }
  }

  draw(map, moment, room) {
    const groups = map.groups.filter(group => group.id !== 0);
    const boxes = cards(groups.length, room.width);
    const moving = map.moving.filter(to => to !== 0).length;
    const held = groups.map(group => map.shards.filter(owner => owner === group.id).length);
    this.cards.draw(layer => groups.forEach((group, i) => this.#card(layer, map, group, boxes[i], held[i], i)));
    this.tiles.draw(layer => {
      const there = groups.map(group => map.shards.flatMap((owner, shard) =>
        owner === group.id || map.moving[shard] === group.id ? [shard] : []));
      const size = tileSize(boxes[0], Math.max(1, ...there.map(shards => shards.length)));
      groups.forEach((group, i) => there[i].forEach((shard, n) => {
        const comes = map.shards[shard] !== group.id;
        this.#tile(layer, comes ? `to${shard}` : shard, {shard, comes, move: moment.moves.find(each => each.shard === shard)}, boxes[i], size, n, i);
      }));
    });
    this.words.draw(layer => {
      layer.put('head', 'text', {class: 'strong', x: 24, y: 100, style: 'font-size:18px'}, `Configuration ${map.number}`);
      const text = moving ? `${count(moving, 'shard')} moving, ${map.shards.length - moving} staying` : 'no shard is moving';
      layer.put('text', 'text', {class: 'soft', x: 38 + width(`Configuration ${map.number}`, 18, 700), y: 100, style: 'font-size:18px'}, text);
      this.#moves(layer, map, moment, room.right);
    });
  }

  #card(layer, map, group, box, size, i) {
    const card = layer.put(group.id, 'g', {class: `card c${i % 4}`});
    const put = layer.in(card, group.id);
    put('rect', {class: 'edge', x: box.x, y: box.y, width: box.width, height: box.height, rx: 14});
    const name = short(group.name, box.width / 2, 21, 700);
    put('text', {class: 'name', x: box.x + 20, y: box.y + 34}, name);
    const nodes = group.nodes.map(id => map.nodes.find(node => node.id === id)?.name ?? id).join(', ');
    const left = box.x + 32 + width(name, 21, 700);
    put('text', {class: 'soft', x: left, y: box.y + 34}, short(`${count(size, 'shard')} on ${nodes}`, box.x + box.width - 16 - left, 16));
  }

  /** One that comes is an outline which fills up; the group that has the shard serves it meanwhile. */
  #tile(layer, name, {shard, comes, move}, box, size, n, i) {
    const columns = Math.max(1, Math.floor((box.width - 36) / size.width));
    const x = box.x + 20 + n % columns * size.width;
    const y = box.y + 52 + Math.floor(n / columns) * size.height;
    const tile = layer.put(name, 'g', {class: `tile c${i % 4} ${comes ? 'moving' : ''}`, style: `transform:translate(${x}px,${y}px)`});
    const put = layer.in(tile, name);
    const gap = size.width > 24 ? 8 : 2;
    const [width, height] = [size.width - gap, size.height - gap];
    put('rect', {class: 'whole', width, height, rx: Math.min(8, width / 5)});
    if (comes) {
      const part = move?.total ? Math.min(1, move.copied / move.total) : 0;
      put('rect', {class: 'part', y: height * (1 - part), width, height: height * part});
    }
    if (size.width >= 40) {
      put('text', {x: width / 2, y: height / 2 + 7, style: 'font-size:18px'}, shard);
    }
    put('title', {}, `shard ${shard}`);
  }

  #moves(layer, map, moment, right) {
    const name = id => map.groups.find(group => group.id === id)?.name;
    const moving = map.moving.flatMap((to, shard) => to ? [shard] : []);
    const say = (i, head, text) => {
      layer.put(`head${i}`, 'text', {class: 'strong', x: 24, y: 438 + i * 28}, head);
      layer.put(`text${i}`, 'text', {x: 190, y: 438 + i * 28}, short(text, right - 190));
    };
    moving.slice(0, 2).forEach((shard, i) => {
      const move = moment.moves.find(each => each.shard === shard);
      const copied = move?.total ? ` · ${size(move.copied)} of ${size(move.total)} copied` : '';
      const waits = move?.waits ? ` · waits for ${move.waits}` : '';
      const owner = name(map.shards[shard]);
      say(i, `Shard ${shard}`, `${owner ? `${owner} still serves it` : 'no group had it before'}${copied}${waits}`);
    });
    const [from, to] = [name(map.shards[moving[0]]), name(map.moving[moving[0]])];
    if (from) {
      say(Math.min(2, moving.length), `Writes to ${moving[0]}`, `go to ${from}; once the shard has moved, ${from} sends clients to ${to}`);
    }
  }
}

/** Up to four beside each other, or two on half a screen. */
function cards(count, whole) {
  const columns = Math.min(whole < 1000 ? 2 : 4, Math.max(1, count));
  const rows = Math.ceil(Math.max(1, count) / columns);
  const width = (whole - 48 - 24 * (columns - 1)) / columns;
  const height = (286 - 12 * (rows - 1)) / rows;
  return Array.from({length: Math.max(1, count)}, (none, i) =>
    ({x: 24 + i % columns * (width + 24), y: 122 + Math.floor(i / columns) * (height + 12), width, height}));
}

/** The largest in which so many fit into a card. */
function tileSize(box, most) {
  for (let width = 70; width > 4; width--) {
    const height = width * 0.88;
    if (Math.floor((box.width - 36) / width) * Math.floor((box.height - 60) / height) >= most) {
      return {width, height};
    }
  }
  return {width: 4, height: 4};
}


function size(bytes) {
  return bytes < 10240 ? `${bytes} bytes` : bytes < 10485760 ? `${Math.round(bytes / 1024)} KB` : `${Math.round(bytes / 1048576)} MB`;
}
