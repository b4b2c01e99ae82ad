import {goTo, stepToEvent, whenMoved} from './picture.js';

/** The slider through the last minutes, which is shown while the picture is stopped. */
const $ = id => document.getElementById(id);

whenMoved(({index, last}) => {
  $('moment').max = last;
  $('moment').value = index < 0 ? last : index;
});
$('moment').oninput = () => goTo(Number($('moment').value));
$('earlier').onclick = () => stepToEvent(-1);
$('later').onclick = () => stepToEvent(1);
