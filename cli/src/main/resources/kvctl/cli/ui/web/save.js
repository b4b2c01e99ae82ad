import {lastMinute} from './picture.js';

/** Saves the last minute as a self-contained HTML file with the page, its scripts and the recorded frames. */
const SCRIPTS = ['replay.js', 'past.js', 'theme.js', 'picture.js', 'group.js', 'shards.js', 'shardmodel.js', 'shardring.js', 'shardpanel.js',
  'time.js', 'room.js', 'drawing.js'];

const fetchText = async name => (await fetch(name)).text();
const toScriptJson = value => JSON.stringify(value).replaceAll('<', '\\u003c');

/** Returns the HTML of the replay file. */
export async function savedPage() {
  const minute = lastMinute();
  const imports = {};
  for (const name of SCRIPTS) { // A data: URL cannot resolve relative imports, so use bare module names.
    imports[name] = 'data:text/javascript;charset=utf-8,' + encodeURIComponent((await fetchText(name)).replaceAll("'./", "'"));
  }
  const head = `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline' data:; style-src 'unsafe-inline'; img-src data:">
<style>${await fetchText('picture.css')}${await fetchText('shards.css')}</style>
<script type="application/json" id="minute">${toScriptJson(minute)}</script>
<script type="importmap">${toScriptJson({imports})}</script>
<script type="module">import 'replay.js';</script>`;
  return (await fetchText('picture.html')).replace(/<link rel="stylesheet".*\n<script.*/, () => head);
}

document.getElementById('save').onclick = async () => {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([await savedPage()], {type: 'text/html'}));
  link.download = `${document.getElementById('cluster').textContent}-${new Date().toTimeString().slice(0, 8).replaceAll(':', '')}.html`;
  link.click();
  URL.revokeObjectURL(link.href);
};
