import {Layer, createSvgElement} from './drawing.js';
import {element} from './shardpanel.js';

/** The overview of a cluster: a grid with a column for each node and a row for each group, above the throughput chart. */
const RESPONSIVE_STATES = new Set(['up', 'older', 'wiped', 'full']);
const compactNumber = new Intl.NumberFormat('en', {notation: 'compact'});

export class OverviewView {
  #table = element('table', '');
  #structure = '';  // the nodes and groups for which the table was built
  #headings = [];   // the button of each node
  #rows = [];       // {cells, shards, rate} of each group

  /** `onSelect(element, {node})` handles a click on a node's heading, and `onOpenGroup(id)` a click on a group's name. */
  constructor(drawing, onSelect, onOpenGroup) {
    this.onSelect = onSelect;
    this.onOpenGroup = onOpenGroup;
    const svg = createSvgElement('svg', {role: 'img', 'aria-label': 'chart of the writes per second in the last minute'});
    this.chart = new Layer(svg);
    this.root = Object.assign(element('div', '', element('div', 'grid', this.#table), svg), {id: 'overview', hidden: true});
    drawing.after(this.root);
  }

  hide() {
    this.root.hidden = true;
    document.body.classList.remove('overview');
  }

  /**
   * Draws the grid.
   *
   * @param model the model of the shards view for this frame
   * @param earlier the frame of a second before, with which the replicas' logs are compared
   */
  draw(model, scene, frame, earlier) {
    this.root.hidden = false;
    document.body.classList.add('overview');
    const groups = [...model.groups, model.controller].filter(Boolean);
    const nodes = frame.nodes.map(node => ({...node, name: scene.name(node.id)}));
    this.#build(nodes, groups);
    nodes.forEach((node, i) => {
      const state = describeNodeState(node, frame, scene.rules);
      update(this.#headings[i].lastChild, ['up', 'older'].includes(state) ? 'state' : 'state bad', state);
      this.#headings[i].onclick = () => this.onSelect(this.#headings[i], {node});
    });
    groups.forEach((group, row) => {
      const {cells, shards, rate} = this.#rows[row];
      const log = {committed: highestCommitIndex(frame, group.id), committedEarlier: highestCommitIndex(earlier, group.id)};
      nodes.forEach((node, i) => {
        const {kind, role, lag} = describeReplica(node, group, frame, log);
        cells[i].className = `replica ${kind} ${lag ? 'lags' : ''}`;
        cells[i].title = lag ? `${role}, ${lag.toLocaleString('en')} behind` : '';
        update(cells[i].firstChild, 'role', role);
        update(cells[i].lastChild, 'lag', lag ? ` ${compactNumber.format(lag)} behind` : '');
      });
      update(shards, 'number', group.id ? String(group.shards) : '');
      update(rate, `number ${group.problem ? 'bad' : ''}`, group.problem || (group.id ? group.rate.toLocaleString('en') : ''));
    });
  }

  /** Rebuilds the table only if its nodes or groups have changed, which preserves the focus and clicks in progress. */
  #build(nodes, groups) {
    const structure = JSON.stringify([nodes, groups].map(list => list.map(({id, name}) => [id, name])));
    if (structure === this.#structure) {
      return;
    }
    this.#structure = structure;
    const header = (scope, className, child) => Object.assign(element('th', className, child), {scope});
    const disabled = !document.body.classList.contains('own'); // A shared or saved view has no menus.
    this.#headings = nodes.map(({name}) => Object.assign(element('button', '', element('b', '', name), ' ', element('span', '')), {title: name, disabled}));
    this.#rows = groups.map(() => ({
      cells: nodes.map(() => element('div', '', element('span', ''), element('span', ''))), shards: element('td', ''), rate: element('td', ''),
    }));
    const rows = groups.map(({id, name, colour, symbol}, i) => {
      const mark = Object.assign(element('i', '', id ? symbol : ''), {ariaHidden: true});
      const link = Object.assign(element('button', '', mark, name), {title: `Shows the nodes and logs of ${name}`, onclick: () => this.onOpenGroup(id)});
      const {cells, shards, rate} = this.#rows[i];
      return element('tr', id ? colour : 'cold', header('row', '', link), ...cells.map(cell => element('td', 'cell', cell)), shards, rate);
    });
    const headings = element('tr', '', header('col', 'group', 'group'), ...this.#headings.map(button => header('col', 'node', button)),
      header('col', 'number count', 'shards'), header('col', 'number rate', 'requests/s'));
    this.#table.replaceChildren(element('thead', '', headings), element('tbody', '', ...rows));
    this.root.style.setProperty('--nodes', nodes.length);
    this.root.style.setProperty('--groups', groups.length);
  }
}

function update(target, className, text) {
  target.className = className;
  if (target.textContent !== text) {
    target.textContent = text;
  }
}

function replicaOf(node, groupId) {
  return node.replicas.find(replica => replica.group === groupId);
}

function highestCommitIndex(frame, groupId) {
  return Math.max(0, ...frame.nodes.map(node => replicaOf(node, groupId)?.committed ?? 0));
}

/** Returns the state of a node's process or, if the node is up, the fault that affects it. Links to an isolated node count only for that node. */
function describeNodeState(node, {nodes, faults}, linkRules) {
  if (node.state !== 'up') {
    return node.state;
  }
  const rulesBetween = (one, other) => linkRules.filter(({from, to}) => from === one.id && to === other.id || from === other.id && to === one.id);
  const isBlocked = (one, other) => rulesBetween(one, other).some(rule => rule.blocksLink);
  const isIsolated = one => nodes.length > 1 && nodes.every(other => other.id === one.id || isBlocked(one, other));
  if (isIsolated(node)) {
    return 'cut off';
  }
  const faulty = nodes.filter(other => rulesBetween(node, other).length && !isIsolated(other));
  const cutCount = faulty.filter(other => isBlocked(node, other)).length;
  const [localVerb] = faults.flatMap(fault => fault.rules).map(rule => rule.split(' ')).find(([, target]) => target === String(node.id)) ?? [];
  return cutCount ? `${cutCount} ${cutCount > 1 ? 'links' : 'link'} cut` : localVerb ? `${localVerb} fault` : faulty.length ? 'link fault' : 'up';
}

/**
 * Returns a cell's CSS class, its role and the number of committed entries that the replica is missing. Nodes are polled at different
 * times, so a replica lags only if it is missing an entry that was already committed in the earlier frame.
 */
function describeReplica(node, group, frame, {committed, committedEarlier}) {
  const replica = replicaOf(node, group.id);
  if (!group.nodes.some(member => member.id === node.id)) {
    return {kind: 'none', role: ''};
  } else if (!RESPONSIVE_STATES.has(node.state)) {
    return {kind: 'down', role: 'down'};
  } else if (!replica) {
    return {kind: 'other', role: 'joining'};
  }
  const isSuperseded = frame.nodes.map(other => replicaOf(other, group.id)).some(other => other?.role === 'leader' && other.term > replica.term);
  const lag = replica.committed < committedEarlier ? Math.max(0, committed - replica.committed) : 0;
  if (replica.role === 'leader' && isSuperseded) {
    return {kind: 'superseded', role: 'old leader', lag};
  }
  const role = replica.role === 'pre-candidate' ? 'candidate' : replica.role;
  return {kind: ['leader', 'follower'].includes(role) ? role : 'other', role, lag: role === 'leader' ? 0 : lag};
}
