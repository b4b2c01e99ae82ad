import './feed.js';
import {teach} from './lesson.js';
import {current, goTo, isPast, whenChosen} from './picture.js';
import {post, source} from './server.js';

/** What the owner of the page can do: commands for what is clicked or typed, and lessons. */
const $ = id => document.getElementById(id);
let lessons = [];
let value = 1;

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
  $('append').hidden = !sampleKey() || map.programs; // Maelstrom's protocol has none.
});

/** A command acts on the cluster as it is now, so the picture goes there, too; a simulated cluster goes to the picture. */
async function run(line) {
  const shown = `${document.body.dataset.prefix} ${line.replace(/^kvctl (-c \S+ )?/, '')}`;
  const said = $('said');
  closeMenu();
  goTo(-1);
  $('ran').textContent = shown;
  said.className = '';
  said.textContent = '…';
  const answer = await post('run', line);
  if ($('ran').textContent === shown) {
    said.className = answer.code ? 'bad' : '';
    said.textContent = answer.code ? answer.err.split('\n')[0] : answer.out ?? 'done';
    said.title = answer.err;
  }
}

$('shell').onsubmit = event => {
  event.preventDefault();
  const line = $('line').value.trim();
  if (line) {
    run(line);
    $('line').value = '';
    $('line').blur();
  }
};

/** Somebody has broken something, or a node is down. */
function isBroken({faults, nodes}) {
  return faults.length > 0 || nodes.some(node => !['up', 'older'].includes(node.state));
}
$('mend').onclick = () => run('mend');
$('slow').onclick = () => run(current()?.moment.slow > 1 ? 'slow off' : 'slow');

/** A key that the shown group has, or any group. */
function sampleKey() {
  const {map, shown} = current() ?? {};
  return map?.groups.find(each => shown === 'shards' ? each.key : each.id === shown)?.key;
}

function write(verb) {
  const key = sampleKey();
  if (key) {
    run(`${verb} ${key} ${value++}`);
  }
}
$('put').onclick = () => write('put');
$('append').onclick = () => write('append');

// --- lessons ---

const tell = line => post('lesson', line);
source.addEventListener('lessons', event => {
  lessons = JSON.parse(event.data);
  teach({tell, after: name => lessons[lessons.findIndex(each => each.name === name) + 1]?.name});
});
$('leave').onclick = () => tell('end');
$('lessons').onclick = () => openMenu($('lessons'), lessons.map(({name, title}) => [title, name, () => {
  closeMenu();
  $('lessons').blur();
  tell(`begin ${name}`);
}]));

// --- menus ---

whenChosen((element, what) => {
  const commands = what.node ? ofNode(what.node) : ofLink(what);
  openMenu(element, isPast() && !document.body.classList.contains('simulated') ? [['Go to now', 'this is the past', () => (closeMenu(), goTo(-1))]] : commands.map(([label, line]) => [label, line, () => run(line)]));
});

/** @param items each [label, remark, what a click does] */
function openMenu(element, items) {
  const menu = $('menu');
  menu.replaceChildren(...items.map(([label, remark, onclick]) => {
    const item = Object.assign(document.createElement('button'), {role: 'menuitem', onclick});
    item.append(label, Object.assign(document.createElement('code'), {textContent: remark}));
    return item;
  }));
  menu.hidden = false;
  const box = element.getBoundingClientRect();
  menu.style.left = `${Math.max(8, Math.min(innerWidth - menu.offsetWidth - 8, box.x + box.width / 2 - menu.offsetWidth / 2))}px`;
  menu.style.top = `${Math.max(0, Math.min(innerHeight - menu.offsetHeight - 8, box.y + box.height / 2 + 12))}px`;
  menu.firstElementChild.focus();
  menu.opener = element;
}

function ofNode({id, name, state, replica}) {
  const {map, moment, shown} = current();
  const concerns = rule => rule.split(' ')[1].split('>').includes(String(id));
  const faults = moment.faults.filter(fault => fault.rules.some(concerns)).map(fault => fault.id);
  const heal = faults.length ? [['Heal', `heal ${faults.join(' ')}`]] : [];
  if (state === 'paused') {
    return [['Resume', `resume ${name}`], ['Kill', `kill ${name}`]];
  }
  if (['killed', 'stopped', 'died', 'new', 'down'].includes(state)) {
    return [['Start', `start ${name}`]];
  }
  const group = map.groups.find(each => each.id === shown)?.name;
  const lead = replica?.role === 'follower' && !map.programs ? [['Stand for election', `campaign ${group} ${name}`], ['Make it leader', `transfer ${group} ${name}`]] : [];
  return [...heal, ...lead, ['Cut off', `isolate ${name}`], ['Pause', `pause ${name}`], ['Kill', `kill ${name}`]];
}

function ofLink({a, b, faults}) {
  const heal = faults.length ? [['Heal', `heal ${faults.join(' ')}`]] : [];
  return [...heal, ['Cut', `cut ${a.name}-${b.name}`], ['Slow down', `delay ${a.name}-${b.name} 300ms`]];
}

function closeMenu() {
  const menu = $('menu');
  if (!menu.hidden) {
    menu.hidden = true;
    if (document.body.classList.contains('teaching')) { // Enter is for the next step there.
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
  } else if (event.key === 'w' && !isPast()) {
    write('put');
    event.preventDefault();
  } else if (/^[a-z]$/i.test(event.key)) {
    closeMenu();
    goTo(-1);
    $('line').focus();
  }
});
