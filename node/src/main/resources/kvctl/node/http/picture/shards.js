import {SLOT_COUNT, buildModel, describeAvailability, hashSlot} from './shardmodel.js';
import {PHASES, describeGroups, describeKey, describeLegend, describeMigration, describeNotices, describePlan, describeShard, element} from './shardpanel.js';
import {ShardRing} from './shardring.js';
import {createSvgElement, groupStyle} from './drawing.js';

/**
 * The shards view: the hash ring with a key's path, beside the groups, the current migration, and a selected shard or a plan. It only
 * displays; the owner's page attaches the controls that run commands. It covers the drawing of the group view while it is shown.
 */
export class ShardsView {
  model = null;
  selected = null;      // the id of the selected shard
  sample = '';          // the text that lists keys of the selected shard
  plan = null;
  #controls = null;     // {update(), onSelect(), onKey(key), onPhase(phase), showPlan(command)}
  #requestedPlan = '';

  constructor(drawing) {
    const svg = createSvgElement('svg', {tabindex: 0, role: 'slider', 'aria-label': 'shard; arrow keys select, Enter lists its keys', 'aria-valuemin': 0});
    this.ring = new ShardRing(svg);
    this.input = Object.assign(element('input', ''), {id: 'key', placeholder: 'key', ariaLabel: 'key to locate', spellcheck: false, autocomplete: 'off'});
    this.phases = PHASES.map(phase => Object.assign(element('button', '', phase.replace('-', ' ')), {onclick: () => this.#controls?.onPhase(phase)}));
    const parts = this.parts = Object.fromEntries(['legend', 'path', 'groups', 'notices', 'title', 'outcome', 'details', 'actions']
      .map(name => [name, element(name === 'title' ? 'h2' : 'div', name)]));
    this.migration = element('div', 'migration', parts.title, element('div', 'phases', ...this.phases), parts.outcome);
    this.root = Object.assign(element('div', '', element('div', 'ring', svg, parts.legend, element('div', 'centre', this.input, parts.path)),
      element('div', 'panel', parts.groups, parts.notices, this.migration, parts.details, parts.actions)), {id: 'shards', hidden: true});
    drawing.after(this.root);
    this.#listen(svg);
  }

  #listen(svg) {
    this.input.oninput = () => this.redraw();
    svg.onclick = event => this.select(event.target.dataset.shard ? Number(event.target.dataset.shard) : null, true);
    this.root.onkeydown = this.root.onkeyup = event => {
      const isHandled = event.target === this.input || event.target === svg && /^(Arrow|Enter|Escape)/.test(event.key) ||
        event.target.matches('button') && ['Enter', ' '].includes(event.key);
      if (isHandled) { // Keep the key from the page's shortcuts.
        event.stopPropagation();
        event.type === 'keydown' && this.#handleKey(event, event.target === svg);
      }
    };
  }

  #handleKey(event, isOnRing) {
    const count = this.model.shards.length;
    if (event.key === 'Escape') {
      isOnRing && this.select(null);
      event.target.blur();
    } else if (isOnRing) {
      const step = ({ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1}[event.key] ?? 0) * (event.shiftKey ? Math.ceil(count / 16) : 1);
      this.select(this.selected === null ? this.#keyShard() ?? 0 : (this.selected + step + count) % count, event.key === 'Enter');
      event.preventDefault();
    } else if (event.key === 'Enter' && event.target === this.input && this.input.value) {
      this.#controls?.onKey(this.input.value);
    }
  }

  #keyShard() {
    return this.input.value ? Math.floor(hashSlot(this.input.value) * this.model.shards.length / SLOT_COUNT) : null;
  }

  attachControls(controls) {
    this.#controls = controls;
    this.showPlan(this.#requestedPlan);
  }

  select(shardId, listsKeys) {
    this.selected = shardId;
    this.sample = '';
    this.plan = shardId === null ? this.plan : null;
    this.redraw();
    if (listsKeys && shardId !== null) {
      this.#controls?.onSelect();
    }
  }

  showKey(key) {
    this.input.value = key;
    this.redraw();
  }

  showPlan(command) {
    this.#requestedPlan = command;
    this.#controls?.showPlan(command);
  }

  /** Returns the text for the page header, and whether it reports a problem. */
  status() {
    return describeAvailability(this.model);
  }

  hide() {
    this.root.hidden = true;
    document.body.classList.remove('shards');
  }

  draw(map, frame, leaderOf) {
    this.root.hidden = false;
    document.body.classList.add('shards');
    this.model = buildModel(map, frame, leaderOf);
    if (this.plan?.configuration < map.number) { // The plan describes an earlier change than the one that is shown.
      this.plan = null;
    }
    this.redraw();
  }

  redraw() {
    const {model, parts, plan} = this;
    if (!model || this.root.hidden) {
      return;
    }
    const selected = this.selected = this.selected < model.shards.length ? this.selected : null;
    const slot = this.input.value ? hashSlot(this.input.value) : null;
    const scale = parseFloat(document.documentElement.style.fontSize) / 16;
    const svg = this.ring.svg;
    this.ring.draw(model, Math.max(300, Math.floor(Math.min(svg.clientWidth, svg.clientHeight) / scale)), {slot, selected, planned: this.#plannedColours()});
    svg.ariaValueMax = model.shards.length - 1;
    svg.ariaValueNow = selected ?? 0;
    parts.groups.classList.toggle('compact', model.groups.length > (this.root.clientHeight / scale > 570 ? 4 : 3));
    replaceIfChanged(parts.legend, describeLegend(model));
    replaceIfChanged(parts.path, describeKey(model, this.input.value, slot));
    replaceIfChanged(parts.groups, describeGroups(model));
    replaceIfChanged(parts.notices, describeNotices(model));
    replaceIfChanged(parts.details, plan ? describePlan(plan, model.shards.length) : selected === null ? [] : describeShard(model, selected, this.sample));
    this.#drawMigration(describeMigration(model, [selected, this.#keyShard()]));
    this.#controls?.update();
  }

  /** Returns the colour of each shard's new owner while a plan that has not run is shown, and otherwise null. */
  #plannedColours() {
    const {plan, model} = this;
    return plan?.configuration > model.map.number ? new Map(plan.rows.map(row => [row.shard, groupStyle(row.to).colour])) : null;
  }

  #drawMigration(migration) {
    const {pauseAt} = this.model.map;
    const isOffered = pauseAt || this.#controls && !document.body.classList.contains('teaching');
    const isMoving = migration?.phase < PHASES.length;
    this.migration.hidden = !isMoving && (this.#plannedColours() || !migration && !isOffered);
    this.migration.children[1].hidden = !this.model.hasLoad;
    const hint = pauseAt ? `The next migration will pause at ${pauseAt.replace('-', ' ')}.` : 'Click a phase to pause the next migration there.';
    replaceIfChanged(this.parts.title, [document.createTextNode(migration?.title ?? 'No shard is moving')]);
    replaceIfChanged(this.parts.outcome, [element('p', migration?.isBlocked ? 'bad' : migration ? '' : 'soft', migration?.text ?? hint)]);
    this.phases.forEach((button, i) => {
      button.className = `${i < migration?.phase ? 'done' : i === migration?.phase ? 'current' : ''} ${PHASES[i] === pauseAt ? 'paused' : ''}`;
      button.ariaCurrent = i === migration?.phase ? 'step' : null;
      button.disabled = !this.#controls;
      button.title = PHASES[i] === pauseAt ? 'Migrations pause here; click to resume' : this.#controls ? 'Pause migrations in this phase' : '';
    });
  }
}

/** Replaces the children unless they are equal, which preserves a text selection and tooltips. */
function replaceIfChanged(parent, children) {
  if (children.length !== parent.childNodes.length || children.some((child, i) => !child.isEqualNode(parent.childNodes[i]))) {
    parent.replaceChildren(...children);
  }
}
