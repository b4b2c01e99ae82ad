/** Adds examples of the simulation's commands to the help dialog. */
const FAULT_EXAMPLES = [
  ['stop and start nodes', 'kill n1', 'start n1', 'pause n2', 'resume n2'],
  ['break the network', 'isolate n1', 'cut n2-n3', 'delay n4-n5 300ms', 'heal', 'mend'],
];
const RAFT_EXAMPLES = [['write and read', 'put city Delhi', 'get city', 'delete city'], ['change the leader', 'transfer g1 n2', 'campaign g1 n3'],
  ['compact the logs', 'snapshot g1']];
const SHARDING_EXAMPLES = [
  ['write and read', 'put city Delhi', 'get city', 'locate city', 'bench --fill --keys 500'],
  ['move shards', 'move 5 g2', 'join g3 n2 n3 n6 --plan', 'leave g1 --plan'],
  ['watch a migration', 'migrate pause --at freeze', 'migrate slow 2s', 'migrate resume'],
];

const create = (tag, ...children) => {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
};

export function addCommandExamples(isSharded) {
  const rows = [...isSharded ? SHARDING_EXAMPLES : RAFT_EXAMPLES, ...FAULT_EXAMPLES]
    .flatMap(([purpose, ...lines]) => [create('dt', purpose), create('dd', ...lines.flatMap(line => [create('code', line), ' ']))]);
  const heading = Object.assign(document.querySelector('#help h2'), {tabIndex: -1, autofocus: true}); // The dialog must open at its top.
  heading.after(Object.assign(create('dl', ...rows), {id: 'examples'}));
}
