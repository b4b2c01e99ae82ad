import {lastMinute} from './picture.js';

/** Saves the last minute as one file: this page, its scripts, and what the nodes said. */
const SCRIPTS = ['replay.js', 'past.js', 'picture.js', 'group.js', 'shards.js', 'time.js', 'room.js', 'drawing.js'];

const read = async name => (await fetch(name)).text();
const inScript = value => JSON.stringify(value).replaceAll('<', '\\u003c');

/** The text of the file. */
export async function savedPage() {
  const minute = lastMinute();
  const imports = {};
  for (const name of SCRIPTS) { // A script that is data has no folder, so they know each other by their bare names.
    imports[name] = 'data:text/javascript;charset=utf-8,' + encodeURIComponent((await read(name)).replaceAll("'./", "'"));
  }
  const head = `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline' data:; style-src 'unsafe-inline'; img-src data:">
<style>${await read('picture.css')}</style>
<script type="application/json" id="minute">${inScript(minute)}</script>
<script type="importmap">${inScript({imports})}</script>
<script type="module">import 'replay.js';</script>`;
  return (await read('picture.html')).replace(/<link rel="stylesheet".*\n<script.*/, () => head);
}

document.getElementById('save').onclick = async () => {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([await savedPage()], {type: 'text/html'}));
  link.download = `${document.getElementById('cluster').textContent}-${new Date().toTimeString().slice(0, 8).replaceAll(':', '')}.html`;
  link.click();
  URL.revokeObjectURL(link.href);
};
