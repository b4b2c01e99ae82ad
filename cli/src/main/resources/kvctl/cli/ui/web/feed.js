import {takeMap, takeMoment, takeNews, trouble} from './picture.js';
import {showSlide} from './lesson.js';
import {source} from './server.js';
import './past.js';
import './save.js';

/** Shows what all nodes say. Guests get this script alone; ui.js adds what the owner can click. */
source.addEventListener('map', event => {
  const map = JSON.parse(event.data);
  takeMap(map);
  document.getElementById('cluster').textContent = map.cluster;
  document.title = `${map.cluster} – kvctl`;
});
source.addEventListener('news', event => takeNews(JSON.parse(event.data)));
source.addEventListener('moment', event => takeMoment(event.data));
source.addEventListener('lesson', event => showSlide(JSON.parse(event.data)));
source.addEventListener('broken', event => trouble(`The picture is frozen: ${JSON.parse(event.data)}`));
source.onerror = () => trouble("'kvctl ui' does not respond: is it still running?");
