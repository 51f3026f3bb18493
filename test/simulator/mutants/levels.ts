import type { Detector, Mutant } from './mutant.ts';

function violates(kind: 'queue' | 'outages' | 'other-version', invariant: string): Detector {
  return { simulator: { load: 'light', kinds: [kind] }, invariant };
}

/** Mutants in the changes of feature level, and in the deadlines that the cluster measures in real time. */
export const LEVELS: readonly Mutant[] = [
  {
    name: 'level-new-rules-for-old-entries',
    effect: 'An upgraded node wakes other workers than a node of version 0.3 does for the same entry.',
    file: 'src/kv/state-machine.ts',
    find: 'this.#state.rules = RULES[rules];',
    replace: 'this.#state.rules = RULES[NEWEST_RULES];',
    detector: violates('queue', 'each entry is applied by its own rules'),
  },
  {
    name: 'level-replay-by-current-rules',
    effect:
      'A node that restarts after the raise replays earlier entries by the new rules, and gets another state.',
    file: 'src/server/loop/writes/applier.ts',
    find: 'const batch = batchOf(entry);',
    replace:
      "const batch = { ...batchOf(entry), ...(this.#deps.peers.members.level > 3 && { rules: '0.4' }) };",
    detector: violates('queue', 'each entry is applied by its own rules'),
  },
  {
    name: 'level-new-row-for-old-backup',
    effect: 'The restore of a backup of level 0.3 writes a snapshot that version 0.3 cannot load.',
    file: 'src/restore/backups/new-cluster.ts',
    find: '(membership.level ?? INITIAL_FEATURE_LEVEL) >= LEVEL_0_4 &&',
    replace: '',
    detector: { test: 'test/unit/restore/backups/copying.test.ts' },
  },
  {
    name: 'level-used-before-commit',
    effect: 'A leader writes entries of level 0.4 while a new leader can still discard the raise.',
    file: 'src/server/cluster/members/cluster-members.ts',
    find: 'this.#committedMembership?.membership.level ?? 0',
    replace: 'this.newest?.membership.level ?? 0',
    detector: violates('outages', 'no entry has the rules of a level that is not committed'),
  },
  {
    name: 'level-clock-request-to-old-node',
    effect: 'A node of version 0.3 gets a message that it cannot decode.',
    file: 'src/server/cluster/peer-router.ts',
    find: 'if (negotiatedLevel >= LEVEL_0_4) peers.clocks.linkUp(peer);',
    replace: 'peers.clocks.linkUp(peer);',
    detector: violates('other-version', 'a node gets nothing above its feature level'),
  },
  {
    name: 'level-leader-trusts-own-clock',
    effect: 'One wrong clock starts jobs before their `runAt`, and expires keys after a failover.',
    file: 'src/server/cluster/voter-clocks.ts',
    find: 'const reading = id === self ? own : this.#readings.get(id);',
    replace: 'const reading = own;',
    detector: violates('outages', 'a job never starts early'),
  },
  {
    name: 'level-readings-follow-clock-jump',
    effect: 'A jump of the monotonic clock of one node is subtracted from all TTLs as an outage.',
    file: 'src/server/cluster/voter-clocks.ts',
    find: 'Math.min(0, ownOffsetMs - reading.ownOffsetMs)',
    replace: '0',
    detector: { simulator: { load: 'light', kinds: ['outages'] }, firstSeed: 154_100_055 },
  },
  {
    name: 'level-outage-subtracted-twice',
    effect: 'After a stop of ten seconds, keys expire ten seconds early.',
    file: 'src/kv/tables/deadline-clocks.ts',
    find: 'Math.min(gapMs, MAX_TTL_MS)',
    replace: 'Math.min(2 * gapMs, MAX_TTL_MS)',
    detector: violates('outages', 'a key never expires early'),
  },
  {
    name: 'level-outage-not-subtracted',
    effect: 'A key that became due during a stop of all nodes is still readable afterward.',
    file: 'src/kv/tables/deadline-clocks.ts',
    find: 'Math.min(gapMs, MAX_TTL_MS)',
    replace: '0',
    detector: violates('outages', 'an outage counts for TTLs and job delays'),
  },
  {
    name: 'level-correction-counts-after-boot',
    effect: 'Keys expire when nodes restart with correct clocks after a start with clocks that were behind.',
    file: 'src/kv/state/rules.ts',
    find: 'tracksClockLag: true',
    replace: 'tracksClockLag: false',
    detector: violates('outages', 'a key never expires early'),
  },
  {
    name: 'level-correction-counts-after-failover',
    effect: 'Keys expire if the leader changes just after the clocks were set forward.',
    file: 'src/server/loop/leader/real-time-recorder.ts',
    find: 'Math.min(measuredMs, provenMs - countedMs)',
    replace: 'provenMs - countedMs',
    detector: violates('outages', 'a key never expires early'),
  },
  {
    name: 'level-correction-not-recorded',
    effect: 'Keys expire if all nodes restart a few seconds after their clocks were set forward.',
    file: 'src/server/loop/leader/real-time-recorder.ts',
    find: 'const elapsedMs = now - previous.stampedAt;',
    replace: 'const elapsedMs = Number.NaN;',
    detector: violates('outages', 'a key never expires early'),
  },
  {
    name: 'level-correction-reported-without-leader',
    effect:
      'Keys expire if the clocks are set forward during a quorum loss, and a restarted node is elected.',
    file: 'src/server/cluster/voter-clocks.ts',
    find: 'hasLeader() ? 0 : this.#ownOffsetMs - this.#offsetWithLeaderMs',
    replace: '0',
    detector: violates('outages', 'a key never expires early'),
  },
  {
    name: 'level-outage-counts-for-dedup-ids',
    effect: 'A push that is repeated after an outage adds a second job.',
    file: 'src/kv/tables/deadline-clocks.ts',
    find: "dir === 'woken' || dir === 'dedup'",
    replace: "dir === 'woken'",
    detector: violates('outages', 'an outage does not count for leases, dedupIds and wake-ups'),
  },
  {
    name: 'level-outage-counts-for-wake-ups',
    effect: 'A woken worker has no time to respond after an outage.',
    file: 'src/kv/tables/deadline-clocks.ts',
    find: "dir === 'woken' || dir === 'dedup'",
    replace: "dir === 'dedup'",
    detector: violates('outages', 'an outage does not count for leases, dedupIds and wake-ups'),
  },
  {
    name: 'level-run-at-ignored',
    effect:
      'Jobs with one `runAt` start in another order than they were pushed, by the clock of their producer.',
    file: 'src/kv/operations/queue-operations.ts',
    find: 'const runAtMs = state.rules.parseRunAtMs(json);',
    replace: 'const runAtMs = undefined;',
    detector: violates('outages', 'jobs with one runAt start in push order'),
  },
];
