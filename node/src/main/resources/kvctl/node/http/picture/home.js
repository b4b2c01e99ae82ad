import {takeMap, takeMoment, takeNews, trouble, whenChosen} from './picture.js';

/** A node's own page: what this node sees of itself, and the little that it knows of others. */
const self = Number(document.body.dataset.node);
let config;
let faults = [];
let entries = {};

const source = new EventSource('/v1/events');
source.addEventListener('map', event => {
  config = JSON.parse(event.data);
  takeMap({
    rev: config.revision,
    number: config.number,
    nodes: config.nodes.map(node => ({id: node.nodeId, name: node.name})),
    groups: config.groups.map(group => ({id: group.groupId, name: group.name, nodes: group.nodeIds}))
      .sort((one, other) => other.nodes.includes(self) - one.nodes.includes(self)),
    shards: config.shardGroups,
    moving: config.movingTo,
  });
});
source.addEventListener('faults', event => {
  faults = JSON.parse(event.data);
});
source.addEventListener('entries', event => {
  entries = Object.fromEntries(JSON.parse(event.data).map(each => [`${each.groupId}/${each.index}/${each.term}`, each.text]));
});
source.addEventListener('sight', event => {
  const sight = JSON.parse(event.data);
  takeNews(sight.events.map(each => ({
    node: self, at: each.atMs, kind: each.kind, group: each.groupId, term: each.term, peer: each.peerId, value: each.value,
    text: each.text,
  })));
  takeMoment(JSON.stringify({
    at: sight.nowMs,
    rev: config.revision,
    nodes: config.nodes.map(({nodeId: id}) => ({
      id,
      state: id === self ? 'up' : 'unseen',
      seen: sight.nowMs,
      replicas: sight.replicas.map(replica => id === self ? own(replica) : other(replica, id)).filter(Boolean),
    })),
    slow: faults.some(fault => fault.id === 'slow') ? 10 : 1,
    faults: faults.filter(fault => fault.id !== 'slow'),
    entries,
    moves: [],
  }));
});
source.onerror = () => trouble('The node does not respond.');

whenChosen((element, {node}) => { // How another node sees it is told by that one.
  const place = config.nodes.find(each => each.nodeId === node?.id);
  if (place && place.nodeId !== self) {
    location.href = `//${place.host}:${place.port}/`;
  }
});

function own(replica) {
  return {
    group: replica.groupId, role: replica.role, term: replica.term, vote: replica.votedFor, leader: replica.leaderId,
    left: replica.electionLeftMs, wait: replica.electionMs, committed: replica.commitIndex, lost: 0,
    first: replica.firstIndex, last: replica.lastIndex, writes: replica.writes,
    terms: replica.stretches.map(each => [each.firstIndex, each.term]),
    peers: replica.peers.map(peer => ({id: peer.nodeId, alive: peer.alive})),
  };
}

/** A leader knows how far the logs of its followers are equal to its own; a follower knows who leads. */
function other(replica, id) {
  const unknown = {...own(replica), vote: 0, left: 0, wait: 0, peers: []};
  const peer = replica.peers.find(each => each.nodeId === id);
  if (peer) {
    return peer.alive && {...unknown, role: 'follower', last: peer.matchIndex, committed: Math.min(peer.matchIndex, replica.commitIndex)};
  }
  return replica.leaderId === id && {...unknown, role: 'leader', terms: [], peers: [{id: self, alive: true}]};
}
