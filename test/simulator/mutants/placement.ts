/** Mutants in the choice of voters and leaders by zone, and in replicas. */
import type { Detector, Mutant } from './mutant.ts';

/** The simulator finds such mutants too, but needs about ten seeds. */
const RULES: Detector = { test: 'test/unit/server/cluster/placement/choose-voters.test.ts' };
const SCRIPTED: Detector = { test: 'test/property/sim/placement.test.ts' };

export const PLACEMENT: readonly Mutant[] = [
  {
    name: 'placement-absent-voter-dropped',
    effect: 'An absent voter loses its vote although its zone has no spare, so the number of voters shrinks.',
    file: 'src/server/cluster/placement/choose-voters.ts',
    find: 'chosen.push(...ofZone);',
    replace: "chosen.push(...ofZone.filter(({ rank }) => rank !== 'absent voter'));",
    detector: RULES,
  },
  {
    name: 'placement-age-from-response',
    effect:
      'A replica counts its age from the response of the leader, so a recovery loses more than it has announced.',
    file: 'src/server/loop/reads/bounded-reads.ts',
    find: 'const newest = { requestedAt, index };',
    replace: 'const newest = { requestedAt: Math.max(requestedAt, now), index };',
    detector: { simulator: { minutes: 0.5, reads: 'plain', kinds: ['other-placement', 'slow-links'] } },
  },
  {
    name: 'placement-leader-stays',
    effect: 'The leadership never returns to the preferred zone.',
    file: 'src/server/loop/leader/transfer-requests.ts',
    find: 'if (ownRank === 0) return;',
    replace: 'if (ownRank >= 0) return;',
    detector: SCRIPTED,
  },
  {
    name: 'placement-no-doubling',
    effect:
      'A preferred node that keeps failing gets the leadership back every time, and each failure stops the writes.',
    file: 'src/server/cluster/placement/peer-stability.ts',
    find: 'MIN_STABLE_MS, Math.max(0, failures - 1)',
    replace: 'MIN_STABLE_MS, 0 * failures',
    detector: SCRIPTED,
  },
  {
    name: 'placement-replica-acknowledges',
    effect:
      "A replica's acknowledgement counts, so an acknowledged write can be missing on a majority of the voters.",
    file: 'src/raft/members/quorum.ts',
    find: 'highestValueReachedByMajority(membership.voters, valueOf),',
    replace: 'highestValueReachedByMajority([...membership.voters, ...membership.learners], valueOf),',
    detector: { firstSeed: 3, simulator: { load: 'light', kinds: ['other-placement', 'zone-cut'] } },
  },
  {
    name: 'placement-replica-not-compared',
    effect: 'A replica with a wrong state keeps serving it, and may bootstrap a recovered cluster from it.',
    file: 'src/server/maintenance/integrity/state-comparison.ts',
    find: 'new Set([...this.#options.voters(), this.#options.self])',
    replace: 'this.#options.voters()',
    detector: SCRIPTED,
  },
  {
    name: 'placement-spare-of-other-zone',
    effect:
      'A spare of another zone takes the vote of an absent voter, so the loss of that zone can stop the cluster.',
    file: 'src/server/cluster/placement/choose-voters.ts',
    find: 'ranked.filter((candidate) => candidate.zone === zone)',
    replace:
      "ranked.filter((each) => !chosen.includes(each) && (each.zone === zone || each.rank === 'ready replica'))",
    detector: RULES,
  },
  {
    name: 'placement-switchover-incomplete',
    effect: 'A switchover begins with two of three replicas ready, so the new site tolerates no failure.',
    file: 'src/server/cluster/placement/choose-voters.ts',
    find: 'if (ofZone.length < count) return',
    replace: 'if (ofZone.length === 0) return',
    detector: RULES,
  },
  {
    name: 'placement-transfer-to-lagging-voter',
    effect:
      'A new leader transfers to a preferred voter that has not answered it, and writes wait until that has failed.',
    file: 'src/server/loop/leader/placement-reconciler.ts',
    find: '(id) => conditionOf(id).isCaughtUp',
    replace: '() => true',
    detector: SCRIPTED,
  },
];
