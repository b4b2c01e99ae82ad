import {SLOT_COUNT, hashSlot} from './shardmodel.js';
import {describeGroups, describeKey, describeLegend, describeMigration, describeNotices, describePlan, describeShard, element} from './shardpanel.js';
import {ShardRing} from './shardring.js';
import {Layer, createSvgElement, groupStyle} from './drawing.js';

/**
 * The shards view: the hash ring with a key's path, next to the groups or the current migration, and a selected shard or a plan. It only
 * displays; the owner's page attaches the controls that run commands. It covers the drawing of the group view while it is shown.
 */
export class ShardsView {
  model = null;
  selected = null;      // the id of the selected shard
  sample = '';          // the text that lists keys of the selected shard
  plan = null;
  #controls = null;     // {update(), onSelect(), onKey(key), onPhase(phase), showPlan(command)}
  #requestedPlan = '';
  #drawFigure = null;   // the function passed to attachFigure
  #drawn = null;        // {scene, frame} from which the model was built

  constructor(drawing) {
    const svg = createSvgElement('svg', {tabindex: 0, role: 'slider', 'aria-label': 'shard; arrow keys select, Enter lists its keys', 'aria-valuemin': 0});
    this.ring = new ShardRing(svg);
    this.input = Object.assign(element('input', ''), {id: 'key', placeholder: 'key', ariaLabel: 'key to locate', spellcheck: false, autocomplete: 'off'});
    const figure = Object.assign(createSvgElement('svg', {role: 'group', 'aria-label': 'the groups between which the shard moves'}), {id: 'migration'});
    this.figure = new Layer(figure);
    const parts = this.parts = Object.fromEntries(['legend', 'path', 'groups', 'notices', 'title', 'outcome', 'details', 'actions']
      .map(name => [name, element(name === 'title' ? 'h2' : 'div', name)]));
    this.migration = element('div', 'migration', parts.title, figure, parts.outcome);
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

  /** Sets the function that draws a migration on a layer and returns the view box. Without one, a migration is only described in words. */
  attachFigure(drawFigure) {
    this.#drawFigure = drawFigure;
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

  hide() {
    this.root.hidden = true;
    document.body.classList.remove('shards', 'migrating');
  }

  draw(model, scene, frame) {
    this.root.hidden = false;
    document.body.classList.add('shards');
    this.model = model;
    this.#drawn = {scene, frame};
    if (this.plan?.configuration < model.map.number) { // The plan describes an earlier change than the one that is shown.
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
    const hasFigure = this.#drawMigration(describeMigration(model, [selected, this.#keyShard()]));
    replaceIfChanged(parts.details, plan && !hasFigure ? describePlan(plan, model.shards.length) : selected === null ? [] : describeShard(model, selected, this.sample));
    this.#controls?.update();
  }

  /** Returns the colour of each shard's new owner while a plan that has not run is shown, and otherwise null. */
  #plannedColours() {
    const {plan, model} = this;
    return plan?.configuration > model.map.number ? new Map(plan.rows.map(row => [row.shard, groupStyle(row.to).colour])) : null;
  }

  /** Shows a migration, or the result of the last one. Returns true if its figure replaces the groups' cards. A plan that has not run comes first. */
  #drawMigration(migration) {
    const {model} = this;
    const isPlanning = !!this.#plannedColours();
    const hasFigure = !!this.#drawFigure && !!migration?.groups && !isPlanning;
    document.body.classList.toggle('migrating', hasFigure);
    this.migration.hidden = !migration || isPlanning && !migration.shard;
    replaceIfChanged(this.parts.title, [document.createTextNode(migration?.title ?? '')]);
    replaceIfChanged(this.parts.outcome, [element('p', migration?.isBlocked ? 'bad' : '', migration?.text)]);
    this.figure.draw(layer => hasFigure && layer.root.ownerSVGElement.setAttribute('viewBox',
      this.#drawFigure(layer, migration.shard, migration.groups, {...this.#drawn, model, onPhase: this.#controls?.onPhase})));
    return hasFigure;
  }
}

/** Replaces the children unless they are equal, which preserves a text selection and tooltips. */
function replaceIfChanged(parent, children) {
  if (children.length !== parent.childNodes.length || children.some((child, i) => !child.isEqualNode(parent.childNodes[i]))) {
    parent.replaceChildren(...children);
  }
}
