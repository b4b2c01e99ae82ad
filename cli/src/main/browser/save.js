import {link} from './server.js';

/** A simulated run is saved as a link, which holds its seed, its commands and the moment that is shown. */
const button = document.getElementById('save');
button.textContent = 'Copy link';
button.title = 'A link that opens this run at this moment';
button.onclick = async () => {
  history.replaceState(null, '', link());
  try {
    await navigator.clipboard.writeText(location.href);
    button.textContent = 'Copied';
  } catch (refused) {
    button.textContent = 'See the address bar';
  }
  setTimeout(() => button.textContent = 'Copy link', 2000);
};
