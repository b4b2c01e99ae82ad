import {forgetAfter, freeze, goTo, place, trouble, whenMoved, whenOverEnd} from './picture.js';

/** Takes the place of 'kvctl ui': the compiled core runs here, and tells the same events. Time stands while the picture does. */
const $ = id => document.getElementById(id);
const TICK_MS = 100;
const FIRST_MS = 1_000_000;
const SPEEDS = [1, 4, 16];

/** A link and a step back repeat the run from its start, so it has an end. */
const TICKS_MOST = 36_000;

export const source = new EventTarget();

const wanted = new URLSearchParams(location.hash.slice(1));
const seed = /^\d{1,9}$/.test(wanted.get('seed')) ? Number(wanted.get('seed')) : 1 + Math.floor(Math.random() * 9999);
let core = null;
let newest = 0;       // the tick that the cluster is at
let shown = null;     // the tick at which the picture is stopped
let speed = 1;

const tell = (kind, data) => source.dispatchEvent(new MessageEvent(kind, {data}));
const isTeaching = () => document.body.classList.contains('teaching');

export function post(path, body) {
  if (path === 'lesson') {
    if (!body.endsWith(' next') || !document.body.classList.contains('held')) { // Else the lesson says when time goes on.
      goTo(-1);
    }
    core.lesson(body);
    return {code: 0};
  }
  return new Promise(answered => core.run(body.replace(/^kvctl /, '').replaceAll('\n', ' '), (kind, json) => answered(JSON.parse(json))));
}

export function link() {
  return '#' + new URLSearchParams({seed, at: (shown ?? newest) / 10, do: core.orders()});
}

function tick() {
  if (newest >= TICKS_MOST) {
    trouble('The simulation ends after an hour. Open the page again for a new one.');
    return;
  }
  newest++;
  core.tick();
}

/** Going on from the past repeats the run up to there. A lesson can't be taken back, so in one it goes on from its newest moment. */
whenMoved(({index}) => {
  const before = shown;
  shown = index < 0 ? null : Math.round((place().at - FIRST_MS) / TICK_MS);
  if (index >= 0) {
    $('ago').textContent = `at ${(shown / 10).toFixed(1)} s`;
  } else if (before !== null && before < newest && !isTeaching()) {
    newest = before;
    core.goBackTo(newest);
    forgetAfter(FIRST_MS + newest * TICK_MS);
  }
});
whenOverEnd(tick);

function run() {
  let last = performance.now();
  let dueMs = 0;
  setInterval(() => {
    const now = performance.now();
    dueMs = shown === null && !document.hidden ? Math.min(dueMs + (now - last) * speed, 2 * speed * TICK_MS) : 0;
    last = now;
    for (; dueMs >= TICK_MS; dueMs -= TICK_MS) {
      tick();
    }
  }, 20);
}

function dress() {
  document.body.classList.add('simulated');
  const faster = Object.assign(document.createElement('button'), {id: 'faster', type: 'button', textContent: 'Faster', title: 'Lets time pass more quickly'});
  faster.onclick = () => {
    speed = SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length];
    faster.textContent = speed > 1 ? `${speed}× faster` : 'Faster';
    faster.setAttribute('aria-pressed', speed > 1);
  };
  $('slow').after(faster);
  $('pause').title = 'Stops time (space bar); the arrow keys go on step by step';
  $('said').className = 'hint';
  $('said').textContent = 'Click the leader, and kill it.';
  $('help').querySelector('h2').textContent = "kvctl's own Raft, on five simulated nodes in this page";
  [...$('help').querySelectorAll('dd')].find(each => each.textContent.startsWith('freeze')).textContent = 'stop time';
}

async function compiledCore() {
  const packed = Uint8Array.from(atob($('core').textContent), letter => letter.charCodeAt(0));
  const text = await new Response(new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip'))).text();
  return import(URL.createObjectURL(new Blob([text], {type: 'text/javascript'})));
}

/** The commands of the link, as far as they are whole: mail programs cut long ones. */
function ordersOfLink() {
  return (wanted.get('do') ?? '').split('\n').filter(line => /^\d{1,7} \d{1,7} ./.test(line)).join('\n');
}

export const ready = compiledCore().then(compiled => {
  core = compiled;
  dress();
  tell('prefix', '"kvctl"');
  core.begin(seed, ordersOfLink(), $('lessons-text').textContent, tell);
  const ticks = Math.min(TICKS_MOST, Math.round(Number(wanted.get('at')) * 10) || 0);
  if (ticks > 0) {
    freeze(); // Nothing is drawn on the way.
    while (newest < ticks) {
      tick();
    }
    freeze();
  }
  document.title = 'Raft in your browser – kvctl';
  run();
  return core;
}).catch(error => trouble(`This browser can't run the page: ${error}`));

addEventListener('hashchange', () => location.reload());
