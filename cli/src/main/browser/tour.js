import {displayedScene, onSeek} from './picture.js';

/** Guides a first-time visitor of the simulation with one hint at a time: kill the leader, write, restart the node, take a lesson. */
const $ = id => document.getElementById(id);
const create = tag => document.createElement(tag);
const STEP_COUNT = 4;

const [panel, heading, hint] = ['section', 'h2', 'p'].map(create);
panel.id = 'tour';
panel.ariaLabel = 'hint';
hint.setAttribute('aria-live', 'polite');
panel.append(heading, hint);
$('lesson').before(panel);

let step = 1;
let writesBefore = 0;

/** Returns the hint for the scene, after skipping the steps that the visitor has completed. */
function nextHint({members, leader}) {
  // Of several killed nodes, the one with the shortest log has the most to catch up on.
  const [killed] = members.filter(node => node.state === 'killed').sort((one, other) => (one.replica?.last ?? 0) - (other.replica?.last ?? 0));
  const running = members.filter(node => node.state === 'up');
  if (!leader) {
    step = killed ? Math.max(step, 2) : step;
    return running.length <= members.length / 2 ? 'A leader needs the votes of 3 of the 5 nodes. Click Mend to bring the others back.' :
      running.some(node => node.replica.role.endsWith('candidate')) ? 'A timer has expired. That node asks the others for their votes, and needs 3 of 5.' :
      'The heartbeats have stopped. The ring around each follower is its election timer: watch it run out.';
  }
  const writes = Math.max(...members.map(node => node.replica.writes));
  if (step === 1) {
    writesBefore = writes;
    return `${leader.name} is the leader, and sends heartbeats to its followers. Click it, and kill it.`;
  }
  step = step === 2 && writes > writesBefore ? 3 : step;
  if (step === 2) {
    return `${leader.name} has won the election. Click put to write a value, and watch it reach a majority.`;
  }
  if (step === 3 && killed) {
    return `A majority has committed the write. Click ${killed.name} and start it: it gets whatever it has missed.`;
  }
  step = STEP_COUNT;
  return 'Click any node or message to look inside it. Then open Lessons, and predict what Raft does next.';
}

/** Returns the hint for the sharded cluster, whose page has no Slow button on a phone. */
function shardingHint() {
  const slow = document.body.classList.contains('phone') ? '' : 'click Slow and ';
  return `Open Lessons to predict what the cluster does next, or ${slow}add a group to watch shards move.`;
}

onSeek(() => {
  const scene = displayedScene();
  panel.hidden ||= document.body.classList.contains('teaching');
  const isSharded = document.body.classList.contains('sharded');
  const text = !scene || panel.hidden ? '' : isSharded ? shardingHint() : nextHint(scene);
  if (hint.textContent !== text) {
    hint.textContent = text;
    heading.textContent = isSharded ? 'Six simulated nodes run the controller and migration code of the key-value store kvctl' :
      `Five nodes agree on one log, with the Raft code of the key-value store kvctl · ${step} of ${STEP_COUNT}`;
  }
});
