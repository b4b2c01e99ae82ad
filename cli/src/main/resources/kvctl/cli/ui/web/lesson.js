import {pauseAtLatest, seek, pausedFrame, showTab, onSeek} from './picture.js';

/** Shows the current slide of a lesson below the visualization. The server supplies the content. */
const $ = id => document.getElementById(id);

/** Delay before pausing, so that the visualization catches up with the state that the lesson has just observed. */
const HOLD_DELAY_MS = 900;

let slide = null;
let holdTimer = 0;
let heldAt = 0;
let controller = {send() {}, nextLesson() {}};

/** Enables the lesson controls. `send(line)` sends a line to the server; `nextLesson(name)` returns the following lesson, if any. */
export function setLessonController(newController) {
  controller = newController;
  slide && showSlide(slide);
}

/** Shows a slide, or closes the lesson panel if `next` is null. */
export function showSlide(next) {
  const previous = slide;
  slide = next;
  document.body.classList.toggle('teaching', !!slide);
  $('lesson').hidden = $('leave').hidden = !slide;
  if (!!slide?.holds !== !!previous?.holds || slide?.command && slide.command !== previous?.command) {
    clearTimeout(holdTimer);
    heldAt = 0;
    holdTimer = slide?.holds ? setTimeout(hold, HOLD_DELAY_MS) : seek(-1);
  }
  if (slide && slide.step !== previous?.step && !document.body.classList.contains('held')) { // A new step starts from the present.
    slide.holds ? pausedFrame() && hold() : seek(-1);
  }
  if (slide?.command !== previous?.command || slide?.result !== previous?.result) {
    $('ran').textContent = slide?.command ? `${document.body.dataset.prefix ?? 'kvctl'} ${slide.command}` : '';
    $('said').textContent = $('said').title = slide?.result ?? '';
    $('said').className = '';
  }
  if (!slide) {
    return;
  }
  if (slide.view && (slide.view !== previous?.view || slide.step !== previous?.step)) {
    showTab(slide.view === 'shards' ? slide.view : Number(slide.view));
  }
  $('lesson').className = slide.waits;
  $('lesson').querySelector('h2').textContent = slide.title + (slide.step ? ` · ${slide.step} of ${slide.steps}` : '');
  const verdict = Object.assign(document.createElement('b'), {textContent: slide.verdict, className: slide.guess === slide.answer ? '' : 'wrong'});
  $('lesson').querySelector('p').replaceChildren(verdict, ' ', slide.text);
  $('choices').className = slide.answer ? 'answered' : '';
  $('choices').replaceChildren(...choiceButtons(), ...navigationButtons());
}

/** Pauses the visualization. The footer keeps showing the last command until the user seeks to another frame. */
function hold() {
  pauseAtLatest();
  heldAt = pausedFrame()?.at;
  document.body.classList.add('held');
}
onSeek(() => document.body.classList.toggle('held', !!pausedFrame() && pausedFrame().at === heldAt));

function createButton(text, kind, line) {
  return Object.assign(document.createElement('button'), {type: 'button', textContent: text, className: kind, disabled: !line, onclick: () => controller.send(line)});
}

/** Returns a button for each choice, or only for the correct one once the answer is revealed. */
function choiceButtons() {
  return slide.choices.map((text, i) => {
    const kind = i + 1 === slide.answer ? 'right' : i + 1 === slide.guess ? 'guessed' : '';
    return createButton(`${i + 1}  ${text}`, kind, slide.waits === 'guess' && `${slide.turn} ${i + 1}`);
  }).filter((each, i) => !slide.answer || i + 1 === slide.answer);
}

/** Returns the buttons that continue the lesson. Enter activates the first one. */
function navigationButtons() {
  const nextLesson = controller.nextLesson(slide.name);
  const restartButton = kind => createButton('Start over', `${kind} own`, `begin ${slide.name}`);
  const continueButton = kind => nextLesson ? createButton('Next lesson', `${kind} own`, `begin ${nextLesson}`) : createButton('End', `${kind} own`, 'end');
  return {
    agree: [createButton('Repair the cluster', 'go own', `${slide.turn} yes`)],
    next: [createButton('Next', 'go own', `${slide.turn} next`)],
    done: [continueButton('go'), restartButton('')],
    failed: [restartButton('go'), continueButton('')],
  }[slide.waits] ?? [];
}

// Remove the focus from a clicked button, or it would capture the Enter key that is meant for the next step.
addEventListener('click', event => slide && event.detail && event.target.closest('header button, #past button')?.blur());

addEventListener('keydown', event => {
  if (!slide || event.repeat || event.target.matches?.('input:not([type=range]), [role=button], #menu *, dialog *') || event.ctrlKey || event.metaKey || event.altKey) {
    return;
  }
  if (/^[1-9]$/.test(event.key)) { // Also consumed between questions, where a digit would switch tabs.
    slide.waits === 'guess' && $('choices').children[event.key - 1]?.click();
  } else if (event.key === 'PageDown' || event.key === 'Enter' && !event.target.matches?.('button:focus-visible')) {
    slide.waits === 'guess' ? controller.send(`${slide.turn} none`) : $('choices').querySelector('.go')?.click();
  } else {
    return;
  }
  event.preventDefault();
}, {capture: true});
