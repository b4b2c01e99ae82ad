import {link} from './server.js';

/** Saves a simulated run as a link that contains its seed, its commands and the displayed time. */
const button = document.getElementById('save');
button.textContent = 'Copy link';
button.title = location.hash.includes('sharding') ? 'A link that opens a new sharded cluster' : 'A link that opens this run at this moment';
button.onclick = async () => {
  history.replaceState(null, '', link());
  try {
    await navigator.clipboard.writeText(location.href);
    button.textContent = 'Copied';
  } catch (error) {
    button.textContent = 'See the address bar';
  }
  setTimeout(() => button.textContent = 'Copy link', 2000);
};
