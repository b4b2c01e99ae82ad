import {current, pauseAtLatest, seek, pausedFrame, previewFaults, showKey, showPlan, showTab, onSeek} from './picture.js';

/** Shows the current slide of a lesson below the visualization. The server supplies the content. */
const $ = id => document.getElementById(id);

/** Delay before pausing, so that the visualization catches up with the state that the lesson has just observed. */
const HOLD_DELAY_MS = 900;

let slide = null;
let holdTimer = 0;
let heldAt = 0;
let firstConfiguration; // The number of the shard configuration with which the lesson began.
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
  if (slide?.command !== previous?.command) {
    illustrate(slide?.command ?? '');
  }
  if (slide && !slide.step || !previous) {
    firstConfiguration = current()?.map?.number;
  }
  if (String(slide?.faults) !== String(previous?.faults)) {
    previewFaults(slide?.faults ?? []);
  }
  if (!slide) {
    return;
  }
  if (slide.view && (slide.view !== previous?.view || slide.step !== previous?.step)) {
    showTab(slide.view === 'shards' ? slide.view : Number(slide.view));
  }
  $('lesson').className = `${slide.waits} ${slide.answer ? 'answered' : slide.takeaway ? 'takeaway' : ''}`;
  $('lesson').querySelector('h2').replaceChildren(...heading());
  const verdict = Object.assign(document.createElement('b'), {textContent: slide.verdict, className: slide.guess === slide.answer ? '' : 'wrong'});
  $('lesson').querySelector('p').replaceChildren(verdict, ' ', slide.takeaway || slide.text);
  $('choices').className = slide.answer ? 'answered' : '';
  $('choices').replaceChildren(...choiceButtons(), ...navigationButtons());
}

/** Shows the result of a `locate` or `--plan` command in the shards view, until the lesson's next command. */
function illustrate(command) {
  showKey(command.match(/^locate (\S+)$/)?.[1] ?? '');
  showPlan(command.includes(' --plan') ? command : '');
}

/** Returns the contents of the heading. It keeps an answered question on screen while the explanation is shown. */
function heading() {
  const position = `${slide.step} of ${slide.steps}`;
  if (slide.answer) {
    return [`${position} · `, Object.assign(document.createElement('span'), {textContent: slide.question})];
  }
  return [slide.takeaway ? `Takeaway · ${slide.title} · ${slide.text}` : slide.step ? `${slide.title} · ${position}` : slide.title];
}

/** Pauses the visualization. The footer keeps showing the last command until the user seeks to another frame. */
function hold() {
  pauseAtLatest();
  heldAt = pausedFrame()?.at;
  document.body.classList.add('held');
}
onSeek(() => document.body.classList.toggle('held', !!pausedFrame() && pausedFrame().at === heldAt));

// A finished migration stays in the shards view. Hide it unless it is part of this lesson, which the cleanup is not.
onSeek(() => document.body.classList.toggle('unmigrated', !!slide && (!slide.step || current()?.map?.number === firstConfiguration)));

function createButton(text, kind, line) {
  return Object.assign(document.createElement('button'), {type: 'button', textContent: text, className: kind, disabled: !line, onclick: () => controller.send(line)});
}

/** Returns a button for each choice, or only for the guess and the correct choice once the answer is revealed. */
function choiceButtons() {
  return slide.choices.map((text, i) => {
    const kind = i + 1 === slide.answer ? 'right' : i + 1 === slide.guess ? 'guessed' : '';
    return createButton(`${i + 1}  ${text}`, kind, slide.waits === 'guess' && `${slide.turn} ${i + 1}`);
  }).filter((each, i) => !slide.answer || i + 1 === slide.answer || i + 1 === slide.guess);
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
