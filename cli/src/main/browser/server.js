import './tour.js';
import {addCommandExamples} from './help.js';
import {current, discardAfter, pauseAtLatest, seek, pausedFrame, showError, showTab, onSeek, onStepPastEnd} from './picture.js';
import {runCommand, showAnswer} from './run.js';

/**
 * Replaces the 'kvctl ui' server on the simulator page. The compiled core runs in the browser and emits the same events. Simulated time
 * stops while the visualization is paused. The address selects the cluster: one Raft group, or with '#sharding' a sharded cluster.
 */
const $ = id => document.getElementById(id);
const TICK_MS = 100;
const START_TIME_MS = 1_000_000;
const FIRST_ELECTION_TICKS = 10;
const INITIAL_KEYS_COMMAND = 'bench --fill --keys 320 --prefix user: --key-size 8';
const SPEEDS = [1, 4, 16];

/** A device that is too slow for the chosen speed runs fewer ticks, and still responds to input. */
const MAX_BUSY_MS = 50;

/** Limits the length of a run of the Raft group, because opening a link or rewinding replays the run from its start. */
const MAX_TICKS = 36_000;

export const source = new EventTarget();

const params = new URLSearchParams(location.hash.slice(1));
const seed = /^\d{1,9}$/.test(params.get('seed')) ? Number(params.get('seed')) : 1 + Math.floor(Math.random() * 9999);
const isSharded = params.has('sharding'); // A run of the sharded cluster is never replayed, because that would take too long.
let core = null;
let lessons = [];
let currentTick = 0;       // the tick that the simulation has reached
let pausedTick = null;     // the tick on which the view is paused, or null when live
let speed = 1;

const emit = (kind, data) => source.dispatchEvent(new MessageEvent(kind, {data}));
const isTeaching = () => document.body.classList.contains('teaching');

source.addEventListener('lessons', event => lessons = JSON.parse(event.data));

/** Returns the address of a lesson that needs the other cluster, for which the page is loaded again, or null for any other lesson. */
function findAddressOnOtherCluster(lesson) {
  return lesson?.lecture === (isSharded ? 'Raft' : 'Sharding') ? `#${isSharded ? '' : 'sharding&'}lesson=${lesson.name}` : null;
}

/** Begins the lesson that the address names, or explains why the page cannot. */
function beginLinkedLesson(name) {
  const lesson = lessons.find(each => each.name === name);
  const address = findAddressOnOtherCluster(lesson);
  if (address) {
    location.replace(address); // A new history entry would make the Back button return here, and be redirected again.
  } else if (lesson) {
    post('lesson', `begin ${name}`);
  } else {
    const exists = $('lessons-text').textContent.includes(`\n== ${name}: `);
    showAnswer('', exists ? `The lesson '${name}' needs real nodes. Install kvctl, and run: kvctl ui --lesson ${name}` :
      `There is no lesson '${name}'. Open Lessons to choose one.`, true);
  }
}

function postLessonLine(line) {
  const address = findAddressOnOtherCluster(lessons.find(each => line === `begin ${each.name}`));
  if (address) {
    location.hash = address;
    return {code: 0};
  }
  if (!line.endsWith(' next') || !document.body.classList.contains('held')) { // Otherwise the lesson decides when to resume.
    seek(-1);
  }
  return new Promise(resolve => core.lesson(line, (kind, json) => resolve(JSON.parse(json))));
}

export function post(path, body) {
  if (path === 'lesson') {
    return postLessonLine(body);
  }
  const line = body.replace(/^kvctl /, '').replaceAll('\n', ' ');
  return line === 'mend' && current()?.moment.slow > 1 ? mendInSlowMotion(current().moment.slow) : run(line);
}

function run(line) {
  return new Promise(resolve => core.run(line, (kind, json) => resolve(JSON.parse(json))));
}

/** Runs 'mend', which also ends slow motion, and selects slow motion again, in which the page opens. */
async function mendInSlowMotion(factor) {
  const response = run('mend');
  if (isSharded) { // The Raft group removes its faults at once, so the whole recovery can be watched.
    await response;
  }
  await run(`slow ${factor}`);
  return response;
}

/** Drops a message that is in flight in the displayed frame, and stays paused on that frame. */
function dropMessage(id) {
  if (pausedTick < currentTick) {
    seek(-1);
  }
  core.run(`drop-message ${id}`, (kind, json) => {
    const {code, err} = JSON.parse(json);
    $('ran').textContent = '';
    $('said').textContent = code ? err : 'The message is dropped.';
  });
  core.publishState();
  pauseAtLatest();
}
source.addEventListener('drop', event => dropMessage(event.data));

export function link() {
  return isSharded ? '#sharding' : '#' + new URLSearchParams({seed, at: (pausedTick ?? currentTick) / 10, do: core.orders()});
}

function tick() {
  if (currentTick >= MAX_TICKS && !isSharded) {
    showError('The simulation ends after an hour. Open the page again for a new one.');
    return;
  }
  currentTick++;
  core.tick();
}

/** Resuming from an earlier frame replays the run up to that frame. A lesson or a sharded cluster resumes from the newest frame. */
onSeek(({index}) => {
  const previousTick = pausedTick;
  pausedTick = index < 0 ? null : Math.round((pausedFrame().at - START_TIME_MS) / TICK_MS);
  if (index >= 0) {
    $('ago').textContent = `at ${(pausedTick / 10).toFixed(1)} s`;
  } else if (previousTick !== null && previousTick < currentTick && !isTeaching() && !isSharded) {
    currentTick = previousTick;
    core.goBackTo(currentTick);
    discardAfter(START_TIME_MS + currentTick * TICK_MS);
  }
});
onStepPastEnd(tick);

function startClock() {
  let last = performance.now();
  let dueMs = 0;
  const timer = setInterval(() => {
    const now = performance.now();
    dueMs = pausedTick === null && !document.hidden ? Math.min(dueMs + (now - last) * speed, 2 * speed * TICK_MS) : 0;
    last = now;
    try {
      for (; dueMs >= TICK_MS && performance.now() - now < MAX_BUSY_MS; dueMs -= TICK_MS) {
        tick();
      }
    } catch (error) {
      clearInterval(timer);
      showError(`The simulation has failed: ${error.message}. Open the page again for a new one.`);
      throw error;
    }
  }, 20);
}

function adaptPage() {
  document.body.classList.add('simulated');
  document.body.classList.toggle('sharded', isSharded);
  const faster = Object.assign(document.createElement('button'), {id: 'faster', type: 'button', textContent: 'Faster', title: 'Speeds up simulated time'});
  faster.onclick = () => {
    speed = SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length];
    faster.textContent = speed > 1 ? `${speed}× faster` : 'Faster';
    faster.setAttribute('aria-pressed', speed > 1);
  };
  $('slow').after(faster);
  $('pause').title = 'Stops time (space bar); the arrow keys move one step at a time';
  const other = Object.assign(document.createElement('a'), {id: 'other', href: isSharded ? '#raft' : '#sharding', textContent: isSharded ? 'Raft' : 'Sharding'});
  document.querySelector('h1').firstChild.replaceWith(isSharded ? 'Sharding' : 'Raft in your browser', other);
  $('help').querySelector('h2').textContent = isSharded ? "kvctl's own code, on six simulated nodes in this page" :
    "kvctl's own Raft, on five simulated nodes in this page";
  [...$('help').querySelectorAll('dd')].find(each => each.textContent.startsWith('freeze')).textContent = 'stop time';
  addCommandExamples(isSharded);
  addCheckButton();
}

/** Adds a button that is visible while a check of the user is running, and that stops it. */
function addCheckButton() {
  const button = Object.assign(document.createElement('button'), {id: 'check', type: 'button', hidden: true, textContent: 'Checking … Stop',
    title: 'A check is running. This stops it and shows its verdict.'});
  button.onclick = () => runCommand('check stop');
  button.style.margin = '.25rem .75rem .25rem 0';
  $('answer').prepend(button);
  source.addEventListener('check', event => button.hidden = event.data !== 'true' || isTeaching());
}

async function loadCore() {
  const gzipped = Uint8Array.from(atob($('core').textContent), char => char.charCodeAt(0));
  const text = await new Response(new Blob([gzipped]).stream().pipeThrough(new DecompressionStream('gzip'))).text();
  return import(URL.createObjectURL(new Blob([text], {type: 'text/javascript'})));
}

/** Returns the well-formed commands in the link. Mail clients may truncate long links. */
function commandsFromLink() {
  return (params.get('do') ?? '').split('\n').filter(line => /^\d{1,7} \d{1,7} ./.test(line)).join('\n');
}

function waitForPaint() {
  return new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
}

function startShardedCluster() {
  showTab('shards');
  core.beginSharded(seed, emit);
  if (!params.has('lesson')) { // A lesson writes the keys that it needs.
    post('run', INITIAL_KEYS_COMMAND);
  }
}

function startRaftGroup() {
  core.begin(seed, commandsFromLink(), emit);
  const ticks = Math.min(MAX_TICKS, Math.round(Number(params.get('at')) * 10) || 0);
  if (ticks > 0) {
    pauseAtLatest(); // Skip drawing while fast-forwarding.
    while (currentTick < ticks) {
      tick();
    }
    pauseAtLatest();
  } else if (!commandsFromLink()) { // A new run opens with a leader, and in slow motion, because a real election is too fast to see.
    while (currentTick < FIRST_ELECTION_TICKS) {
      tick();
    }
    post('run', 'slow');
  }
}

export const ready = loadCore().then(async compiled => {
  core = compiled;
  adaptPage();
  source.addEventListener('map', () => document.title = `${isSharded ? 'Sharding' : 'Raft'} in your browser – kvctl`);
  emit('prefix', '"kvctl"');
  isSharded ? startShardedCluster() : startRaftGroup();
  await waitForPaint(); // Parsing the lessons must not delay the first picture.
  core.loadLessons($('lessons-text').textContent);
  startClock();
  if (params.has('lesson')) {
    beginLinkedLesson(params.get('lesson'));
  }
  return core;
}).catch(error => showError(`This browser can't run the page: ${error}`));

addEventListener('hashchange', () => location.reload());
