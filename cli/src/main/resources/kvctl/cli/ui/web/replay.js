import {goTo, show, takeMap, takeMoment, takeNews} from './picture.js';
import './past.js';

/** Plays a minute that was saved. */
const $ = id => document.getElementById(id);
const {maps, events, moments, shown} = JSON.parse($('minute').textContent);
let playing = 0;

maps.forEach(takeMap);
takeNews(events);
takeMoment(moments[0]);
goTo(0);
moments.slice(1).forEach(takeMoment);
show(shown);
$('cluster').textContent = maps.at(-1).cluster;
document.title = `${maps.at(-1).cluster}, a saved minute – kvctl`;
$('save').hidden = true;

function label() {
  $('pause').setAttribute('aria-pressed', !playing);
  $('pause').lastElementChild.textContent = playing ? 'Pause' : 'Play';
}

function pause() {
  clearInterval(playing);
  playing = 0;
  label();
}

function play() {
  playing = setInterval(() => {
    goTo((Number($('moment').value) + 1) % moments.length);
    label();
  }, 100);
}

$('pause').onclick = () => playing ? pause() : play();
for (const kind of ['click', 'input']) {
  $('past').addEventListener(kind, pause);
}
addEventListener('keydown', event => event.key.startsWith('Arrow') && pause());
play();
