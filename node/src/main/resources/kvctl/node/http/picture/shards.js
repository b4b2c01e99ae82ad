import {Layer, formatCount, truncate, textWidth} from './drawing.js';

/** Draws all groups with the shards that each one owns, and the shard migrations in progress. */
export class ShardsView {
  constructor(svg) {
    this.cards = new Layer(svg);
    this.tiles = new Layer(svg);
    this.captions = new Layer(svg);
  }

  hide() {
    for (const layer of [this.cards, this.tiles, this.captions]) {
      layer.draw(() => {});
    }
  }

  draw(map, moment, layout) {
    const groups = map.groups.filter(group => group.id !== 0);
    const boxes = layoutCards(groups.length, layout.width);
    const moving = map.moving.filter(to => to !== 0).length;
    const shardCounts = groups.map(group => map.shards.filter(owner => owner === group.id).length);
    this.cards.draw(layer => groups.forEach((group, i) => this.#drawCard(layer, map, group, boxes[i], shardCounts[i], i)));
    this.tiles.draw(layer => {
      const shardsByGroup = groups.map(group => map.shards.flatMap((owner, shard) =>
        owner === group.id || map.moving[shard] === group.id ? [shard] : []));
      const size = tileSize(boxes[0], Math.max(1, ...shardsByGroup.map(shards => shards.length)));
      groups.forEach((group, i) => shardsByGroup[i].forEach((shard, n) => {
        const isIncoming = map.shards[shard] !== group.id;
        this.#drawTile(layer, isIncoming ? `to${shard}` : shard, {shard, isIncoming, move: moment.moves.find(each => each.shard === shard)}, boxes[i], size, n, i);
      }));
    });
    this.captions.draw(layer => {
      layer.put('head', 'text', {class: 'strong', x: 24, y: 100, style: 'font-size:18px'}, `Configuration ${map.number}`);
      const text = moving ? `${formatCount(moving, 'shard')} moving, ${map.shards.length - moving} staying` : 'no shard is moving';
      layer.put('text', 'text', {class: 'soft', x: 38 + textWidth(`Configuration ${map.number}`, 18, 700), y: 100, style: 'font-size:18px'}, text);
      this.#drawMigrations(layer, map, moment, layout.right);
    });
  }

  #drawCard(layer, map, group, box, shardCount, i) {
    const card = layer.put(group.id, 'g', {class: `card c${i % 4}`});
    const put = layer.childrenOf(card, group.id);
    put('rect', {class: 'edge', x: box.x, y: box.y, width: box.width, height: box.height, rx: 14});
    const name = truncate(group.name, box.width / 2, 21, 700);
    put('text', {class: 'name', x: box.x + 20, y: box.y + 34}, name);
    const nodes = group.nodes.map(id => map.nodes.find(node => node.id === id)?.name ?? id).join(', ');
    const left = box.x + 32 + textWidth(name, 21, 700);
    put('text', {class: 'soft', x: left, y: box.y + 34}, truncate(`${formatCount(shardCount, 'shard')} on ${nodes}`, box.x + box.width - 16 - left, 16));
  }

  /** Draws a shard. An incoming shard is an outline that fills up as it is copied; the source group serves it in the meantime. */
  #drawTile(layer, name, {shard, isIncoming, move}, box, size, n, i) {
    const columns = Math.max(1, Math.floor((box.width - 36) / size.width));
    const x = box.x + 20 + n % columns * size.width;
    const y = box.y + 52 + Math.floor(n / columns) * size.height;
    const tile = layer.put(name, 'g', {class: `tile c${i % 4} ${isIncoming ? 'moving' : ''}`, style: `transform:translate(${x}px,${y}px)`});
    const put = layer.childrenOf(tile, name);
    const gap = size.width > 24 ? 8 : 2;
    const [width, height] = [size.width - gap, size.height - gap];
    put('rect', {class: 'whole', width, height, rx: Math.min(8, width / 5)});
    if (isIncoming) {
      const progress = move?.total ? Math.min(1, move.copied / move.total) : 0;
      put('rect', {class: 'part', y: height * (1 - progress), width, height: height * progress});
    }
    if (size.width >= 40) {
      put('text', {x: width / 2, y: height / 2 + 7, style: 'font-size:18px'}, shard);
    }
    put('title', {}, `shard ${shard}`);
  }

  #drawMigrations(layer, map, moment, right) {
    const name = id => map.groups.find(group => group.id === id)?.name;
    const moving = map.moving.flatMap((to, shard) => to ? [shard] : []);
    const putLine = (i, head, text) => {
      layer.put(`head${i}`, 'text', {class: 'strong', x: 24, y: 438 + i * 28}, head);
      layer.put(`text${i}`, 'text', {x: 190, y: 438 + i * 28}, truncate(text, right - 190));
    };
    moving.slice(0, 2).forEach((shard, i) => {
      const move = moment.moves.find(each => each.shard === shard);
      const copied = move?.total ? ` · ${formatBytes(move.copied)} of ${formatBytes(move.total)} copied` : '';
      const waits = move?.waits ? ` · waits for ${move.waits}` : '';
      const owner = name(map.shards[shard]);
      putLine(i, `Shard ${shard}`, `${owner ? `${owner} still serves it` : 'no group had it before'}${copied}${waits}`);
    });
    const [from, to] = [name(map.shards[moving[0]]), name(map.moving[moving[0]])];
    if (from) {
      putLine(Math.min(2, moving.length), `Writes to ${moving[0]}`, `go to ${from}; once the shard has moved, ${from} redirects clients to ${to}`);
    }
  }
}

/** Returns the bounds of the group cards: up to four per row, or two in a narrow window. */
function layoutCards(count, totalWidth) {
  const columns = Math.min(totalWidth < 1000 ? 2 : 4, Math.max(1, count));
  const rows = Math.ceil(Math.max(1, count) / columns);
  const width = (totalWidth - 48 - 24 * (columns - 1)) / columns;
  const height = (286 - 12 * (rows - 1)) / rows;
  return Array.from({length: Math.max(1, count)}, (_, i) =>
    ({x: 24 + i % columns * (width + 24), y: 122 + Math.floor(i / columns) * (height + 12), width, height}));
}

/** Returns the largest tile size at which `tileCount` tiles fit into a card. */
function tileSize(box, tileCount) {
  for (let width = 70; width > 4; width--) {
    const height = width * 0.88;
    if (Math.floor((box.width - 36) / width) * Math.floor((box.height - 60) / height) >= tileCount) {
      return {width, height};
    }
  }
  return {width: 4, height: 4};
}


function formatBytes(bytes) {
  return bytes < 10240 ? `${bytes} bytes` : bytes < 10485760 ? `${Math.round(bytes / 1024)} KB` : `${Math.round(bytes / 1048576)} MB`;
}
