export interface Regression {
  readonly seed: number;
  readonly minutes: number;
  readonly size?: number;
  readonly load?: 'light' | 'heavy';
  /** `never` for seeds that were recorded without snapshots. */
  readonly snapshots?: 'never';
  readonly watches?: 'never';
  /** `never` for seeds that were recorded without locks. */
  readonly locks?: 'often' | 'never';
  /** `never` for seeds that were recorded without the faults of generate-extra-faults.ts. */
  readonly extras?: 'often' | 'never';
  readonly reads?: 'every';
  readonly protocols?: 'all';
  readonly expiry?: 'often';
  /** Limits the run to these kinds of faults, named as on the simulator's command line. */
  readonly kinds?: readonly string[];
  /**
   * The bug that the seed exposed, in the product or in the simulator. It is part of the test title, so that
   * a new failure of the seed can be compared with the original one.
   */
  readonly found: string;
}

/**
 * Seeds that once violated an invariant. After a change to the simulator, a seed may produce a different
 * history that no longer reaches its bug. The seed then stays as an ordinary test.
 */
export const REGRESSIONS: readonly Regression[] = [
  {
    seed: 23,
    minutes: 2,
    snapshots: 'never',
    found: 'a transient read error crashed the node with CORRUPT instead of IO_FAILED',
  },
  {
    seed: 1022,
    minutes: 0.5,
    snapshots: 'never',
    found: 'a historical scan in a transaction returned a different next key on nodes with pending cleanup',
  },
  {
    seed: 21,
    minutes: 2,
    snapshots: 'never',
    found: 'the simulator observed a process after it had crashed mid-turn, and saw an empty state digest',
  },
  {
    seed: 200_000_007,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found: 'the simulator reported a lack of progress in a run whose clients were all read-only',
  },
  {
    seed: 860_626_862,
    minutes: 0.5,
    snapshots: 'never',
    found: 'a clog fault held a hello beyond the fault phase, and its late delivery closed a healthy link',
  },
  {
    seed: 40_571_272,
    minutes: 0.5,
    snapshots: 'never',
    found: 'a stopping leader was reelected after a failed leadership transfer, and did not transfer again',
  },
  {
    seed: 791_451_391,
    minutes: 0.5,
    snapshots: 'never',
    found: 'the simulator expected a stable leader while a graceful stop from the fault phase was under way',
  },
  {
    seed: 247_528_175,
    minutes: 0.5,
    snapshots: 'never',
    found: 'the lease checker reported a late expiry, although slow disks had delayed its commit',
  },
  {
    seed: 1_034,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found: 'the simulator missed a disk failure at the very end of a graceful stop',
  },
  {
    seed: 900_971,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found: 'the checker attributed an automatic compaction to a later client request for the same revision',
  },
  {
    seed: 376_341_774,
    minutes: 0.5,
    locks: 'never',
    kinds: ['stop', 'slow-disk'],
    found: 'a node saved a snapshot before its term was durable, and restarted in an older term',
  },
  {
    seed: 3_000,
    minutes: 0.5,
    extras: 'never',
    reads: 'every',
    kinds: ['flap', 'stale-leader', 'isolate'],
    found: 'the staleness check of bounded reads allowed too little for a clock at 5% of the normal speed',
  },
  {
    seed: 888_002,
    minutes: 0.5,
    extras: 'never',
    found: 'the simulator reported a node as unavailable because its probe used a dead connection',
  },
  {
    seed: 496_118_821,
    minutes: 2,
    extras: 'never',
    found: 'a snapshot completed a long deletion, and the node never applied the writes queued behind it',
  },
  {
    seed: 308,
    minutes: 0.25,
    kinds: ['other-members', 'crash-at-step', 'partition', 'left-behind', 'sleep', 'clog'],
    found:
      'a node that was removed and added at once was listed twice as a member, making the log unreadable',
  },
  {
    seed: 820_000_095,
    minutes: 2,
    size: 5,
    load: 'light',
    found: 'the checker confused two identical fence removals at one revision that had different responses',
  },
  {
    seed: 910_000_004,
    minutes: 0.5,
    load: 'light',
    found:
      'a restarted node read the cluster time in its log as 0, because it expected an older entry format',
  },
  {
    seed: 140_000_019,
    minutes: 2,
    load: 'light',
    found: 'the simulator allowed no time to replace a node whose directory was restored from an older copy',
  },
  {
    seed: 7200,
    minutes: 2,
    load: 'light',
    found:
      'the simulator caused quorum loss by destroying the data of one voter during the removal of another',
  },
  {
    seed: 122_512_015,
    minutes: 4,
    size: 3,
    load: 'light',
    watches: 'never',
    found:
      'a disk failure while deleting an old snapshot crashed the node with INTERNAL instead of IO_FAILED',
  },
  {
    seed: 122_511_053,
    minutes: 4,
    load: 'light',
    watches: 'never',
    found: 'the simulator copied a directory without a valid identity file, and failed when it read the copy',
  },
  {
    seed: 1_226_000_006,
    minutes: 2,
    load: 'light',
    found: 'replayed messages of an unreachable leader kept its followers from starting an election for 6 s',
  },
  {
    seed: 1_227_000_009,
    minutes: 2,
    load: 'light',
    found: 'the simulator removed one of three voters after it had destroyed the data of another',
  },
  {
    seed: 1_229_000_090,
    minutes: 4,
    load: 'light',
    watches: 'never',
    found:
      'a slow connect inflated the handshake timeout, so a node waited 28 s for the hello of a dead peer',
  },
  {
    seed: 3_261_226_000,
    minutes: 2,
    size: 5,
    load: 'heavy',
    found: 'the checker applied a write that was rejected because its session had no room for the response',
  },
  {
    seed: 8_003,
    minutes: 0.5,
    load: 'heavy',
    kinds: [
      'older-copies',
      'restored-backup',
      'growth',
      'low-disk',
      'other-version',
      'flood',
      'emptied-directories',
    ],
    found: 'the simulator expected a response after it had wiped the only data directory of the cluster',
  },
  {
    seed: 387_147_618,
    minutes: 2,
    size: 3,
    watches: 'never',
    locks: 'never',
    extras: 'often',
    found:
      'installing a snapshot after the idle log had failed crashed the node with INTERNAL, not IO_FAILED',
  },
  ...[388_086_360, 238_603_876, 3_861_451_632].map(
    (seed): Regression => ({
      seed,
      minutes: 5,
      size: 3,
      load: 'light',
      watches: 'never',
      locks: 'often',
      kinds: [
        'growth',
        'second-init',
        'older-copies',
        'emptied-directories',
        'rolling-replacement',
        'restored-backup',
        'crash',
        'partition',
        'stop',
        'corruption',
      ],
      found:
        'the simulator dropped log batches and also corrupted the record that would have revealed the loss',
    }),
  ),
  {
    seed: 2,
    minutes: 0.5,
    found:
      'a disk that ignored syncs undid writes to a replaced directory, which restored a deleted snapshot',
  },
  {
    seed: 1_673_673_609,
    minutes: 3,
    size: 3,
    watches: 'never',
    locks: 'never',
    extras: 'often',
    found:
      'the checker credited the creation of a key to the second of two increments by 0, not to the first',
  },
  {
    seed: 461_420_393,
    minutes: 0.5,
    load: 'light',
    protocols: 'all',
    found: 'the simulator restored the log archive of an upgraded cluster with the older version',
  },
  ...[738_044_333, 738_044_337].map(
    (seed): Regression => ({
      seed,
      minutes: 5,
      size: 3,
      load: 'light',
      found: 'the simulator chose a replication window too small for the load, so a distant replica lagged',
    }),
  ),
  ...[248_238_309, 248_238_317].map(
    (seed): Regression => ({
      seed,
      minutes: 3,
      load: 'light',
      found: 'the simulated network echoed a frame to its client instead of resetting the dead connection',
    }),
  ),
  ...[670_049, 670_068].map(
    (seed): Regression => ({
      seed,
      minutes: 2,
      load: 'light',
      found: 'four power failures in two seconds made one node look like two processes with the same id',
    }),
  ),
  ...(
    [
      [2_912_116, 'archive verification mistook the retained files of a forked history for corruption'],
      [2_912_130, 'the simulator expected a restore from a named snapshot to pass the last log mark'],
      [3_012_300, 'the simulator allowed no time for the membership change that completes a repair'],
      [3_012_326, 'the simulator expected service for a client that was pinned to a removed node'],
    ] as const
  ).map(
    ([seed, found]): Regression => ({
      seed,
      minutes: 1,
      load: 'light',
      protocols: 'all',
      expiry: 'often',
      found,
    }),
  ),
  {
    seed: 901_136,
    minutes: 1,
    load: 'light',
    found: 'the simulator counted a forked history as deleted when a recovery had moved it to lost/',
  },
  ...(
    [
      [14, 'cluster time kept advancing while all disks hung'],
      [20, 'a single node deleted a live registration after its disk had hung'],
      [27, 'a live registration was deleted after all disks had hung for 15 s'],
      [30, 'three disks with syncs of 4 s never elected a leader'],
      [33, 'with one follower down, a leader with syncs of 2.5 s stepped down and every election timed out'],
    ] as const
  ).map(([seed, found]): Regression => ({ seed, minutes: 0.5, kinds: ['impaired-nodes'], found })),
  ...(
    [
      [4, 'fleet', 'leadership transfers with a fleet stopped cluster time, so that a key outlived its TTL'],
      [7, 'fleet', 'false reconnects kept the lease of a dead client from expiring'],
      [1, 'expensive-requests', 'range comparisons blocked all other clients for seconds'],
      [6, 'expensive-requests', 'almost every put waited for a whole transaction of another client'],
      [6, 'faulty-minority', 'every lost peer link started a grace period, which kept dead leases'],
      [1, 'paused-clients', 'the first write after a pause failed with SESSION_EXPIRED'],
      [24, 'paused-clients', 'a write after a pause waited for a handshake that the node had given up'],
      [990058, 'paused-clients', 'a retried write undid a later write that its node had forwarded'],
      [990095, 'paused-clients', 'a sleep during a renewal was not counted, so the session expired'],
    ] as const
  ).map(([seed, kind, found]): Regression => ({ seed, minutes: 0.5, load: 'light', kinds: [kind], found })),
  ...[3_210_794_930, 3_587_433_914].map(
    (seed): Regression => ({
      seed,
      minutes: 2,
      found: 'the checker took disks that stalled out of step for one long hang, although writes completed',
    }),
  ),
  {
    seed: 3_720_055_061,
    minutes: 2,
    found: 'the SDK set a timer for a write that had just failed with its session, and then woke up forever',
  },
  {
    seed: 3_720_055_168,
    minutes: 2,
    found: 'the health audit missed the commits of a leader that started and crashed between two checks',
  },
  {
    seed: 3_720_055_253,
    minutes: 2,
    found: 'the checker gave a node no time to catch up on 25 s of writes through a window of 512 bytes',
  },
  {
    seed: 3_720_055_448,
    minutes: 2,
    found:
      'after a split brain, the runbook and the simulator started an emptied node whose only peer was itself',
  },
  {
    seed: 3_720_055_849,
    minutes: 2,
    found: 'a node that had given way to a recovered cluster during its start still started its old runtime',
  },
  {
    seed: 3_720_055_917,
    minutes: 2,
    found: 'after a fork, the nodes kept a membership of the stopped history, and no node could join',
  },
  {
    seed: 3_720_055_924,
    minutes: 2,
    found: 'the checker overlooked that a recovered cluster had the log of a node that gave up its data',
  },
  {
    seed: 1,
    minutes: 0.5,
    size: 1,
    load: 'light',
    expiry: 'often',
    kinds: ['clock-jump', 'growth'],
    found: 'a single voter subtracted a jump of its monotonic clock from all TTLs',
  },
  {
    seed: 154_100_055,
    minutes: 0.5,
    load: 'light',
    kinds: ['outages'],
    found: 'a leader was reelected after its monotonic clock jumped, and subtracted the jump as an outage',
  },
  {
    seed: 154_100_087,
    minutes: 0.5,
    load: 'light',
    kinds: ['outages'],
    found: 'a jump of the monotonic clock raised the lower bound for the time of day',
  },
  {
    seed: 2,
    minutes: 0.5,
    load: 'light',
    kinds: ['outages'],
    found: "a node dropped its request for a peer's clock, because the new link did not count yet",
  },
  {
    seed: 15_600_185,
    minutes: 0.5,
    load: 'light',
    found:
      'the check expected a retired node to return, although a restore had replaced the node that it awaits',
  },
];
