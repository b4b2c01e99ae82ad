import {addTab, current, show} from '../picture.js';
import {source} from '../server.js';
import {element, showAround} from './sequence.js';

/** What the owner's page has for a cluster of programs only: the tab of messages, and what a program did wrong. */
const dismissed = new Set();
let shown = null;

const title = element('b');
const text = element('span');
const banner = element('aside', {id: 'remark', role: 'alert', hidden: true},
  element('p', {}, title, ' ', text),
  element('button', {id: 'around', type: 'button', onclick: lead}, 'Show messages'),
  element('button', {type: 'button', ariaLabel: 'close', onclick: dismiss}, '×'));

document.head.append(element('link', {rel: 'stylesheet', href: 'programs/programs.css'}));
document.querySelector('main').prepend(banner);
addTab('messages');
source.addEventListener('moment', tell);

/** A mistake that comes with every message is closed once and for all. */
function nameOf({kind, at}) {
  return kind === 'raft' || kind === 'end' ? `${kind} ${at}` : kind;
}

/** A break of Raft's rules goes before all else, since the rest may follow from it. */
function tell() {
  const open = (current().moment.traffic?.remarks ?? []).filter(remark => !dismissed.has(nameOf(remark)));
  const next = open.find(remark => remark.kind === 'raft') ?? open.at(-1);
  banner.hidden = !next;
  if (next && (next.at !== shown?.at || next.text !== shown.text)) {
    title.textContent = next.time;
    text.textContent = text.title = next.text;
  }
  shown = next;
}

function lead() {
  show('messages');
  showAround(shown.at * 1000 + 999);
}

function dismiss() {
  dismissed.add(nameOf(shown));
  tell();
}
