import {freeze, goTo, place, show, whenMoved} from './picture.js';

/** The slide of a lesson, below the picture. The server says what is on it. */
const $ = id => document.getElementById(id);

/** Until the picture shows what the lesson has just been told by the nodes. */
const HOLD_AFTER_MS = 900;

let slide = null;
let holding = 0;
let heldAt = 0;
let teacher = {tell() {}, after() {}};

/** @param own {tell(line)} sends a line to the server; {after(name)} is the lesson that follows one, if there is one */
export function teach(own) {
  teacher = own;
  slide && showSlide(slide);
}

/** @param next null: the lesson has ended */
export function showSlide(next) {
  const last = slide;
  slide = next;
  document.body.classList.toggle('teaching', !!slide);
  $('lesson').hidden = $('leave').hidden = !slide;
  if (!!slide?.holds !== !!last?.holds || slide?.command && slide.command !== last?.command) {
    clearTimeout(holding);
    heldAt = 0;
    holding = slide?.holds ? setTimeout(hold, HOLD_AFTER_MS) : goTo(-1);
  }
  if (slide && slide.step !== last?.step && !document.body.classList.contains('held')) { // The next step is not about the past.
    slide.holds ? place() && hold() : goTo(-1);
  }
  if (slide?.command !== last?.command || slide?.result !== last?.result) {
    $('ran').textContent = slide?.command ? `${document.body.dataset.prefix ?? 'kvctl'} ${slide.command}` : '';
    $('said').textContent = $('said').title = slide?.result ?? '';
    $('said').className = '';
  }
  if (!slide) {
    return;
  }
  if (slide.view && (slide.view !== last?.view || slide.step !== last?.step)) {
    show(slide.view === 'shards' ? slide.view : Number(slide.view));
  }
  $('lesson').className = slide.waits;
  $('lesson').querySelector('h2').textContent = slide.title + (slide.step ? ` · ${slide.step} of ${slide.steps}` : '');
  const verdict = Object.assign(document.createElement('b'), {textContent: slide.verdict, className: slide.guess === slide.answer ? '' : 'wrong'});
  $('lesson').querySelector('p').replaceChildren(verdict, ' ', slide.text);
  $('choices').className = slide.answer ? 'answered' : '';
  $('choices').replaceChildren(...choices(), ...ways());
}

/** The foot goes on showing the last command, until the teacher moves in time. */
function hold() {
  freeze();
  heldAt = place()?.at;
  document.body.classList.add('held');
}
whenMoved(() => document.body.classList.toggle('held', !!place() && place().at === heldAt));

function button(text, kind, line) {
  return Object.assign(document.createElement('button'), {type: 'button', textContent: text, className: kind, disabled: !line, onclick: () => teacher.tell(line)});
}

/** All choices until the answer is known, then only that. */
function choices() {
  return slide.choices.map((text, i) => {
    const kind = i + 1 === slide.answer ? 'right' : i + 1 === slide.guess ? 'guessed' : '';
    return button(`${i + 1}  ${text}`, kind, slide.waits === 'guess' && `${slide.turn} ${i + 1}`);
  }).filter((each, i) => !slide.answer || i + 1 === slide.answer);
}

/** How the teacher can go on; the first one is what Enter does. */
function ways() {
  const following = teacher.after(slide.name);
  const again = kind => button('Start over', `${kind} own`, `begin ${slide.name}`);
  const onward = kind => following ? button('Next lesson', `${kind} own`, `begin ${following}`) : button('End', `${kind} own`, 'end');
  return {
    agree: [button('Set it right', 'go own', `${slide.turn} yes`)],
    next: [button('Next', 'go own', `${slide.turn} next`)],
    done: [onward('go'), again('')],
    failed: [again('go'), onward('')],
  }[slide.waits] ?? [];
}

// A button that kept the focus after a click would take the Enter that is meant for the next step.
addEventListener('click', event => slide && event.detail && event.target.closest('header button, #past button')?.blur());

addEventListener('keydown', event => {
  if (!slide || event.repeat || event.target.matches?.('input:not([type=range]), [role=button], #menu *, dialog *') || event.ctrlKey || event.metaKey || event.altKey) {
    return;
  }
  if (/^[1-9]$/.test(event.key)) { // Also between questions: there it would show another group.
    slide.waits === 'guess' && $('choices').children[event.key - 1]?.click();
  } else if (event.key === 'PageDown' || event.key === 'Enter' && !event.target.matches?.('button:focus-visible')) {
    slide.waits === 'guess' ? teacher.tell(`${slide.turn} none`) : $('choices').querySelector('.go')?.click();
  } else {
    return;
  }
  event.preventDefault();
}, {capture: true});
