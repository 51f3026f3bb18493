/** Mutants in reads that a follower confirms with its own term. The simulator must see a stale read for each. */
import { OLD_NODE_UNDERSTANDS } from '../invariants/service/feature-levels.ts';
import { NO_STALE_READ, TRAPS } from '../swarm/reads/stale-read-run.ts';
import type { Detector, Mutant } from './mutant.ts';

const LEADER = 'src/raft/replication/leader.ts';
const READ_PATH = 'src/server/loop/reads/read-path.ts';
const QUORUM = 'isQuorum(core.log.membership, (id) => id === core.id || id === peer.id)';
const UNIT: Detector = { test: 'test/unit/raft/read-index.test.ts' };

function trap(name: (typeof TRAPS)[number]): Detector {
  return {
    simulator: { load: 'light', kinds: ['stale-reads'] },
    invariant: NO_STALE_READ,
    firstSeed: TRAPS.indexOf(name),
  };
}

export const FOLLOWER_READS: readonly Mutant[] = [
  {
    name: 'reads-term-not-checked',
    effect: 'A follower confirms its read whatever its term is, even one that may have forgotten a vote.',
    file: LEADER,
    find: 'peerTerm === core.currentTerm &&',
    replace: '',
    // A follower asks only the leader of its own term, so the check matters where the gate has removed the term.
    detector: trap('older copy'),
  },
  {
    name: 'reads-learner-counts',
    effect: 'A learner confirms its read like a voter. With a deposed leader, it returns old values.',
    file: LEADER,
    find: QUORUM,
    replace: `(core.log.membership.learners.includes(peer.id) || ${QUORUM})`,
    detector: trap('learner'),
  },
  {
    name: 'reads-any-voter-suffices',
    effect:
      'Two of five voters confirm a read, and return old values after the others have elected a leader.',
    file: LEADER,
    find: QUORUM,
    replace: 'core.log.membership.voters.includes(peer.id)',
    detector: trap('five voters'),
  },
  {
    name: 'reads-joint-membership-ignored',
    effect:
      'A majority of the new voters confirms a read, although the old voters have elected another leader.',
    file: LEADER,
    find: QUORUM,
    replace: QUORUM.replace('core.log.membership', '{ ...core.log.membership, outgoing: [] }'),
    detector: trap('joint membership'),
  },
  {
    name: 'reads-join-open-request',
    effect: 'A read uses the response to a request that was sent before the read began, and misses a write.',
    file: READ_PATH,
    find: 'const dueAt = this.#nextRequestAt(now);',
    replace: `const open = this.#pending.at(-1);
    if (open !== undefined) return void open.requests.push(...this.#unconfirmed.takeAll());
    const dueAt = now;`,
    detector: trap('open request'),
  },
  {
    name: 'reads-request-proves-leader-fresh',
    effect: "A paused, deposed leader takes a follower's old request as proof that its own state is recent.",
    file: READ_PATH,
    find: 'if (requester.link !== this.#view.linkIdOf(requester.peer)) return;',
    replace: `this.#updateBoundedReads(requester.requestedAt, index, now);
      if (requester.link !== this.#view.linkIdOf(requester.peer)) return;`,
    detector: trap('delayed request'),
  },
  {
    name: 'reads-rollback-gate-bypassed',
    effect:
      'A follower on an older copy of its directory has forgotten a vote, and confirms a deposed leader.',
    file: 'src/server/cluster/divergence/rollback-detector.ts',
    find: '.map(withoutReadIndexTerm)',
    replace: '',
    detector: trap('older copy'),
  },
  {
    name: 'reads-regressed-peer-counts',
    effect: 'A follower that has lost acknowledged entries, and perhaps a vote, confirms its read.',
    file: LEADER,
    find: '!peer.hasLogRegressed &&',
    replace: '',
    detector: UNIT,
  },
  {
    name: 'reads-confirmed-before-noop',
    effect:
      "A new leader answers a follower with an old commit index, so the read misses its predecessor's writes.",
    file: LEADER,
    find: 'core.commitIndex >= leader.noopIndex &&',
    replace: '',
    detector: UNIT,
  },
  {
    name: 'reads-term-sent-to-older-version',
    effect: 'A leader of version 0.4 cannot decode the request, and closes the connection at every read.',
    file: 'src/server/cluster/peers.ts',
    find: 'this.levels.isSharedWith(peer, LEVEL_0_5) ?',
    replace: 'LEVEL_0_5 > 0 ?',
    detector: { simulator: { load: 'light', kinds: ['other-version'] }, invariant: OLD_NODE_UNDERSTANDS },
  },
];
