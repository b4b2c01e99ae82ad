import {Layer, make, short, width} from '../drawing.js';
import {place, whenMoved} from '../picture.js';
import {post} from '../server.js';

/** The messages of programs as a sequence diagram. 'kvctl ui' has the log, and is asked for the rows that there is room for. */
const ROW = 30;
const HEAD = 38;
const TIME = 126;
const EVERY_MS = 250;

const chosen = {node: new Set(), type: new Set()};
let wanted = null;      // {at} in microseconds or {until} as typed: the time of the last row; null: now
let beyond = 0;         // rows to go on from there, once they have come
let page = null;        // the last answer
let rows = [];          // those that are drawn
let picked = null;
let hovered = null;
let pausedAt;
let turn = 0;           // counts the changes of what is wanted
let isAsking = false;
let dueAt = 0;

export function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

const types = element('div', {id: 'types', role: 'group', ariaLabel: 'types of messages'});
const slider = element('input', {type: 'range', min: 0, max: 1000, ariaLabel: 'time in the log'});
const until = element('input', {id: 'until', ariaLabel: 'until this time of day', spellcheck: false, autocomplete: 'off'});
const live = element('button', {id: 'live', type: 'button', title: 'Follows the newest messages', onclick: () => go(null)}, 'Now');
const svg = make('svg', {'aria-label': 'messages, the latest at the bottom'});
const detail = element('p', {id: 'detail'}, 'Reading the log …');
const view = element('section', {id: 'sequence', hidden: true},
  element('div', {className: 'filters'}, types, element('div', {className: 'when'}, slider, until, live)), element('div', {className: 'sheet'}, svg), detail);
const [lanes, arrows] = [new Layer(svg), new Layer(svg)];
document.querySelector('main').append(view);

/** Shows the messages that led to that time, and a few after it. */
export function showAround(at) {
  chosen.node.clear();
  chosen.type.clear();
  go({at}, 3);
}

// --- asking ---

function go(to, further = 0) {
  wanted = to;
  beyond = further;
  picked = to && picked;
  changed();
}

function changed() {
  turn++;
  dueAt = 0;
  ask();
}

/** One question at a time; one that takes long, as for a rare type, is repeated less often. */
async function ask() {
  view.hidden = !document.body.classList.contains('messages');
  if (view.hidden || isAsking || performance.now() < dueAt) {
    return;
  }
  const [asked, begun] = [turn, performance.now()];
  const query = new URLSearchParams({rows: 2 * room().count, ...wanted});
  Object.entries(chosen).forEach(([name, values]) => values.forEach(value => query.append(name, value)));
  isAsking = true;
  const answer = await post('messages', query.toString());
  isAsking = false;
  if (asked !== turn) {
    return ask();
  }
  dueAt = performance.now() + Math.max(wanted ? 4 * EVERY_MS : EVERY_MS, 4 * (performance.now() - begun));
  if (answer.err) {
    detail.replaceChildren(element('b', {className: 'bad'}, answer.err));
    return;
  }
  page = answer;
  wanted &&= {at: page.at};
  draw();
  const further = Math.max(beyond, wanted ? room().count - page.before.length : 0); // The beginning of the log fills the view.
  beyond = 0;
  if (further > 0 && page.after.length) {
    scroll(Math.min(further, page.after.length));
  }
}

/** Moves by so many rows; beyond the last one it follows the newest messages again. */
function scroll(by) {
  const all = [...page?.before ?? [], ...page?.after ?? []];
  const here = wanted ? all.findLastIndex(row => row.at <= wanted.at) : all.length - 1;
  let next = Math.max(Math.min(room().count, all.length) - 1, here + by);
  while (by < 0 && next > 0 && all[next]?.at === all[here]?.at && next < here) { // Rows of one time come and go together.
    next--;
  }
  if (next < all.length && all.length) {
    go({at: all[next].at});
    draw();
  } else if (by > 0 && wanted) {
    go(here < all.length - 1 || page.at < wanted.at ? {at: all.at(-1).at} : null);
  }
}

function toggle(values, value) {
  values.delete(value) || values.add(value);
  changed();
}

// --- drawing ---

/** In the lengths of a screen of 720 lines. */
function room() {
  const scale = parseFloat(document.documentElement.style.fontSize) / 16;
  const box = svg.parentElement.getBoundingClientRect();
  const [wide, high] = [box.width / scale, box.height / scale];
  return {wide, high, count: Math.max(1, Math.floor((high - HEAD - 4) / ROW))};
}

function draw() {
  if (!page || view.hidden) {
    return;
  }
  const {wide, high, count} = room();
  const end = document.body.classList.contains('narrow') ? wide : Math.min(wide - 300, TIME + page.lanes.length * 112);
  const step = (end - TIME) / page.lanes.length;
  const xOf = name => TIME + (page.lanes.indexOf(name) + 0.5) * step;
  rows = [...page.before, ...page.after].filter(row => !wanted || row.at <= wanted.at).slice(-count);
  svg.setAttribute('viewBox', `0 0 ${wide} ${high}`);
  lanes.draw(layer => {
    page.lanes.forEach(name => drawLane(layer, name, xOf(name), step, high));
    if (!rows.length) {
      layer.put('none', 'text', {class: 'strong middle over', x: (TIME + end) / 2, y: high / 2}, 'No message matches.');
    }
  });
  arrows.draw(layer => rows.forEach((row, i) => drawRow(layer, row, i, {xOf, end, wide})));
  drawFilters();
  drawDetail();
}

function drawLane(layer, name, x, step, high) {
  layer.put(`line ${name}`, 'line', {class: 'rule', x1: x, x2: x, y1: HEAD - 4, y2: high});
  const head = layer.put(`lane ${name}`, 'g', {class: 'lane', role: 'button', tabindex: 0, 'aria-label': name, 'aria-pressed': chosen.node.has(name)});
  head.onclick = () => toggle(chosen.node, name);
  const put = layer.in(head, `lane ${name}`);
  put('rect', {x: x - step / 2 + 2, y: 4, width: step - 4, height: HEAD - 8, rx: 7});
  put('text', {class: 'strong middle', x, y: 25}, short(name, step - 6, 17, 700));
  put('title', {}, `Only messages from or to ${name}`);
}

function drawRow(layer, row, i, {xOf, end, wide}) {
  const y = HEAD + i * ROW;
  const kind = row.text ? `remark ${row.wrong ? 'wrong' : ''}` : row.kind;
  const group = layer.put(i, 'g', {class: `row ${kind} ${picked?.at === row.at ? 'picked' : ''}`});
  const put = layer.in(group, i);
  group.onpointerenter = () => hover(i);
  group.onpointerdown = () => pick(row);
  put('rect', {x: 0, y, width: wide, height: ROW, rx: 5});
  put('text', {id: 'time', class: 'soft', x: 4, y: y + 22}, row.time);
  if (row.text) {
    put('text', {id: 'mark', class: 'strong over', x: TIME + 4, y: y + 22}, fitted(row.text, wide - TIME - 8, 17, 700));
    return;
  }
  const [from, to, base] = [xOf(row.from), xOf(row.to), y + 24];
  const way = Math.sign(to - from) || -1;
  const tip = row.kind === 'lost' && from !== to ? to - way * 16 : to;
  const shaft = from === to ? `M${from} ${base - 10}h22v10h-22` : `M${from} ${base}H${tip}`;
  const label = fitted(row.type + (row.fate && ` (${row.fate})`), end - TIME, 16);
  const begin = from === to ? from + 28 : way > 0 ? from + 8 : from - 8 - width(label, 16);
  put('text', {id: 'type', class: 'type over', x: Math.max(TIME, Math.min(begin, end - width(label, 16))), y: y + 16}, label);
  put('path', {class: 'shaft', d: shaft});
  put('path', {class: 'tip', d: row.kind === 'lost' ? `M${tip - 5} ${base - 5}l10 10m0 -10l-10 10` : `M${tip - way * 9} ${base - 5}l${way * 9} 5l${-way * 9} 5`});
  if (end < wide) {
    put('text', {id: 'gist', class: 'soft', x: end + 8, y: y + 22}, fitted(row.gist, wide - end - 12, 16));
  }
}

/** Measuring takes a step for each letter that is too many, and a body has hundreds. */
function fitted(text, space, size, weight) {
  const whole = width(text, size, weight);
  return short(whole > space ? text.slice(0, Math.ceil(text.length * space / whole) + 4) + '…' : text, space, size, weight);
}

function drawFilters() {
  if (types.dataset.known !== JSON.stringify(page.types)) {
    types.dataset.known = JSON.stringify(page.types);
    types.replaceChildren(...page.types.map(([value, shown]) =>
      element('button', {type: 'button', value, onclick: () => toggle(chosen.type, value)}, shown)));
  }
  [...types.children].forEach(button => button.setAttribute('aria-pressed', chosen.type.has(button.value)));
  live.setAttribute('aria-pressed', !wanted);
  if (document.activeElement !== until) {
    until.value = page.time;
  }
  if (!slider.matches(':active')) {
    slider.value = wanted ? 1000 * (page.at - page.first) / Math.max(1, page.last - page.first) : 1000;
  }
}

function drawDetail() {
  const row = rows[hovered] ?? picked;
  const shown = !row ? ['Point at a message to see its body, and click to keep it. Click a name or a type to filter; scroll to go back.']
    : row.text ? [element('b', {}, row.time), ` ${row.text}`]
    : [element('b', {}, `${row.time} ${row.way} ${row.fate}`), ' ', element('code', {}, row.body)];
  if (detail.textContent !== shown.map(part => part.textContent ?? part).join('')) { // Or a selection would be lost.
    detail.replaceChildren(...shown);
  }
}

// --- what the user does ---

function hover(index) {
  hovered = index;
  drawDetail();
}

function pick(row) {
  picked = row;
  go(wanted ?? {at: rows.at(-1).at});
  draw();
}

let wheeled = 0;
svg.addEventListener('wheel', event => {
  event.preventDefault();
  wheeled += event.deltaMode ? event.deltaY : event.deltaY / ROW;
  const by = Math.trunc(wheeled);
  wheeled -= by;
  if (by) {
    scroll(by);
  }
}, {passive: false});
svg.onpointerleave = () => hover(null);
slider.oninput = () => page && go({at: Math.round(page.first + (page.last - page.first) * slider.value / 1000)});
until.onkeydown = event => {
  event.stopPropagation(); // A letter would begin a command.
  if (event.key === 'Enter') {
    go(until.value.trim() ? {until: until.value.trim()} : null);
    until.blur();
  }
};
slider.onkeydown = event => event.key.startsWith('Arrow') && event.stopPropagation();

addEventListener('keydown', event => {
  const by = !view.hidden && {ArrowUp: -1, ArrowDown: 1, PageUp: -room().count, PageDown: room().count}[event.key];
  if (by && !event.defaultPrevented && !event.target.matches?.('input, #menu *')) {
    event.preventDefault();
    scroll(by);
  }
});

// The diagram stops with the picture, and goes through the past with it.
whenMoved(() => {
  if (place()?.at !== pausedAt) {
    pausedAt = place()?.at;
    go(pausedAt ? {at: pausedAt * 1000 + 999} : null);
  }
});
new MutationObserver(ask).observe(document.body, {attributeFilter: ['class']});
new ResizeObserver(changed).observe(svg.parentElement);
setInterval(ask, EVERY_MS / 5);
