import './feed.js';
import {setLessonController} from './lesson.js';
import {current, seek, isPaused, onSelect} from './picture.js';
import {post, source} from './server.js';

/** The interactive controls of the web UI, which read-only viewers do not get: context menus, the command line and lessons. */
const $ = id => document.getElementById(id);
let lessons = [];
let nextValue = 1;

document.body.classList.add('own');
source.addEventListener('prefix', event => {
  document.body.dataset.prefix = JSON.parse(event.data);
});
source.addEventListener('moment', () => {
  const {moment, map} = current();
  if (moment.traffic) {
    import('./programs/programs.js');
  }
  $('slow').hidden = !!map?.programs;
  $('slow').setAttribute('aria-pressed', moment.slow > 1);
  $('slow').textContent = `${moment.slow > 1 ? moment.slow : 10}× slower`;
  $('mend').hidden = !isBroken(moment);
  $('put').hidden = !sampleKey();
  $('append').hidden = !sampleKey() || map.programs; // Maelstrom's protocol has no append.
});

/** Runs a command. It acts on the current cluster, so the view goes live; a simulated cluster rewinds to the displayed frame instead. */
async function runCommand(line) {
  const commandText = `${document.body.dataset.prefix} ${line.replace(/^kvctl (-c \S+ )?/, '')}`;
  const output = $('said');
  closeMenu();
  seek(-1);
  $('ran').textContent = commandText;
  output.className = '';
  output.textContent = '…';
  const response = await post('run', line);
  if ($('ran').textContent === commandText) {
    output.className = response.code ? 'bad' : '';
    output.textContent = response.code ? response.err.split('\n')[0] : response.out ?? 'done';
    output.title = response.err;
  }
}

$('shell').onsubmit = event => {
  event.preventDefault();
  const line = $('line').value.trim();
  if (line) {
    runCommand(line);
    $('line').value = '';
    $('line').blur();
  }
};

/** Returns whether a fault is active or a node is not up. */
function isBroken({faults, nodes}) {
  return faults.length > 0 || nodes.some(node => !['up', 'older'].includes(node.state));
}
$('mend').onclick = () => runCommand('mend');
$('slow').onclick = () => runCommand(current()?.moment.slow > 1 ? 'slow off' : 'slow');

/** Returns a key that belongs to the displayed group, or to any group on the shards tab. */
function sampleKey() {
  const {map, shown} = current() ?? {};
  return map?.groups.find(each => shown === 'shards' ? each.key : each.id === shown)?.key;
}

function writeSample(verb) {
  const key = sampleKey();
  if (key) {
    runCommand(`${verb} ${key} ${nextValue++}`);
  }
}
$('put').onclick = () => writeSample('put');
$('append').onclick = () => writeSample('append');

// --- lessons ---

const sendLessonLine = line => post('lesson', line);
source.addEventListener('lessons', event => {
  lessons = JSON.parse(event.data);
  setLessonController({send: sendLessonLine, nextLesson: name => lessons[lessons.findIndex(each => each.name === name) + 1]?.name});
});
$('leave').onclick = () => sendLessonLine('end');
$('lessons').onclick = () => openMenu($('lessons'), lessons.map(({name, title}) => [title, name, () => {
  closeMenu();
  $('lessons').blur();
  sendLessonLine(`begin ${name}`);
}]));

// --- menus ---

onSelect((element, target) => {
  const commands = target.node ? nodeCommands(target.node) : linkCommands(target);
  openMenu(element, isPaused() && !document.body.classList.contains('simulated') ? [['Go to now', 'this is the past', () => (closeMenu(), seek(-1))]] : commands.map(([label, line]) => [label, line, () => runCommand(line)]));
});

/** Opens a menu at the element. Each item is [label, hint, click handler]. */
function openMenu(element, items) {
  const menu = $('menu');
  menu.replaceChildren(...items.map(([label, hint, onclick]) => {
    const item = Object.assign(document.createElement('button'), {role: 'menuitem', onclick});
    item.append(label, Object.assign(document.createElement('code'), {textContent: hint}));
    return item;
  }));
  menu.hidden = false;
  const box = element.getBoundingClientRect();
  menu.style.left = `${Math.max(8, Math.min(innerWidth - menu.offsetWidth - 8, box.x + box.width / 2 - menu.offsetWidth / 2))}px`;
  menu.style.top = `${Math.max(0, Math.min(innerHeight - menu.offsetHeight - 8, box.y + box.height / 2 + 12))}px`;
  menu.firstElementChild.focus();
  menu.opener = element;
}

function nodeCommands({id, name, state, replica}) {
  const {map, moment, shown} = current();
  const affectsNode = rule => rule.split(' ')[1].split('>').includes(String(id));
  const faults = moment.faults.filter(fault => fault.rules.some(affectsNode)).map(fault => fault.id);
  const heal = faults.length ? [['Heal', `heal ${faults.join(' ')}`]] : [];
  if (state === 'paused') {
    return [['Resume', `resume ${name}`], ['Kill', `kill ${name}`]];
  }
  if (['killed', 'stopped', 'died', 'new', 'down'].includes(state)) {
    return [['Start', `start ${name}`]];
  }
  const group = map.groups.find(each => each.id === shown)?.name;
  const leadershipCommands = replica?.role === 'follower' && !map.programs ? [['Start an election', `campaign ${group} ${name}`], ['Make it leader', `transfer ${group} ${name}`]] : [];
  return [...heal, ...leadershipCommands, ['Cut off', `isolate ${name}`], ['Pause', `pause ${name}`], ['Kill', `kill ${name}`]];
}

function linkCommands({a, b, faults}) {
  const heal = faults.length ? [['Heal', `heal ${faults.join(' ')}`]] : [];
  return [...heal, ['Cut', `cut ${a.name}-${b.name}`], ['Slow down', `delay ${a.name}-${b.name} 300ms`]];
}

function closeMenu() {
  const menu = $('menu');
  if (!menu.hidden) {
    menu.hidden = true;
    if (document.body.classList.contains('teaching')) { // In a lesson, Enter must go to the next step.
      document.activeElement.blur();
    } else {
      menu.opener?.focus();
    }
  }
}

addEventListener('pointerdown', event => {
  if (!$('menu').contains(event.target)) {
    $('menu').hidden = true;
  }
});

addEventListener('keydown', event => {
  const menu = $('menu');
  if (event.key === 'Escape' || event.key === ' ' && !menu.hidden) {
    closeMenu();
    $('line').blur();
  } else if (!menu.hidden && (event.key === 'ArrowDown' || event.key === 'ArrowUp')) {
    const items = [...menu.children];
    const next = items.indexOf(document.activeElement) + (event.key === 'ArrowDown' ? 1 : -1);
    items.at(next % items.length).focus();
    event.preventDefault();
  } else if (event.target === $('line') || event.ctrlKey || event.metaKey || event.altKey || $('help').open) {
    return;
  } else if (event.key === '?') {
    $('help').showModal();
    event.preventDefault();
  } else if (document.body.classList.contains('teaching')) {
    return;
  } else if (event.key === 'w' && !isPaused()) {
    writeSample('put');
    event.preventDefault();
  } else if (/^[a-z]$/i.test(event.key)) {
    closeMenu();
    seek(-1);
    $('line').focus();
  }
});
