export interface Regression {
  readonly seed: number;
  readonly minutes: number;
  readonly size?: number;
  readonly load?: 'light' | 'heavy';
  /** For seeds that are older than snapshots. */
  readonly snapshots?: 'never';
  readonly watches?: 'never';
  /** `never` for seeds that are older than locks. */
  readonly locks?: 'often' | 'never';
  /** `never` for seeds that are older than the faults of generate-extra-faults.ts. */
  readonly extras?: 'often' | 'never';
  readonly reads?: 'every';
  readonly protocols?: 'all';
  readonly expiry?: 'often';
  /** The kinds as `npm run sim` names them. */
  readonly kinds?: readonly string[];
  /**
   * What the seed found in the product or the simulator, so that a new violation can be distinguished from the old one.
   */
  readonly found: string;
}

/**
 * Seeds that once violated an invariant. When the simulator changes, a seed gives another history. It then stays as
 * an additional test.
 */
export const REGRESSIONS: readonly Regression[] = [
  {
    seed: 23,
    minutes: 2,
    snapshots: 'never',
    found: 'a disk that could not be read for a moment ended the node with CORRUPT, as one to be replaced',
  },
  {
    seed: 1022,
    minutes: 0.5,
    snapshots: 'never',
    found: 'a page of the past inside a transaction went on at another key where clean-up had not been yet',
  },
  {
    seed: 21,
    minutes: 2,
    snapshots: 'never',
    found: 'a process that died in the middle of a turn went on to speak, of a state that it had no more',
  },
  {
    seed: 200_000_007,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found:
      'nobody wrote, because all principals happened to be readers, and that was taken for a lack of progress',
  },
  {
    seed: 860_626_862,
    minutes: 0.5,
    snapshots: 'never',
    found: 'a clog outlasted the trouble: an old hello came through long after, and closed a healthy link',
  },
  {
    seed: 40_571_272,
    minutes: 0.5,
    snapshots: 'never',
    found:
      'a leader that stopped was elected again, as its successor had not come through, and led to its end',
  },
  {
    seed: 791_451_391,
    minutes: 0.5,
    snapshots: 'never',
    found:
      'a stop that began in trouble ended after it, which was taken for a leader that lost its followers',
  },
  {
    seed: 247_528_175,
    minutes: 0.5,
    snapshots: 'never',
    found:
      'a lease ended late because its end had to go through slow disks, which was taken for a leader asleep',
  },
  {
    seed: 1_034,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found:
      'the disk of a node failed at the very end of its orderly stop, and the simulator heard nothing of it',
  },
  {
    seed: 900_971,
    minutes: 2,
    snapshots: 'never',
    load: 'light',
    found:
      'a leader compacted by itself to where a client wanted it later, and that was taken for the client’s, too early',
  },
  {
    seed: 376_341_774,
    minutes: 0.5,
    locks: 'never',
    kinds: ['stop', 'slow-disk'],
    found: 'a node kept a snapshot of a term that its disk did not have yet',
  },
  {
    seed: 3_000,
    minutes: 0.5,
    extras: 'never',
    reads: 'every',
    kinds: ['flap', 'stale-leader', 'isolate'],
    found:
      'a node whose clock ran at a twentieth of the speed was taken for one that lied about the age of its state',
  },
  {
    seed: 888_002,
    minutes: 0.5,
    extras: 'never',
    found:
      'a client that had not noticed yet that its connection was dead was taken for a node that does not serve',
  },
  {
    seed: 496_118_821,
    minutes: 2,
    extras: 'never',
    found: 'a snapshot had finished a long deletion, and the node never applied what waited behind it',
  },
  {
    seed: 308,
    minutes: 0.25,
    kinds: ['other-members', 'crash-at-step', 'partition', 'left-behind', 'sleep', 'clog'],
    found:
      'a node that was taken out and let in at once stood twice among the members, and no node could read its log any more',
  },
  {
    seed: 820_000_095,
    minutes: 2,
    size: 5,
    load: 'light',
    found:
      'of two equal requests at one revision the checker gave a client the response of the other: its fence was removed already',
  },
  {
    seed: 910_000_004,
    minutes: 0.5,
    load: 'light',
    found: 'a restarted node did not find the cluster time in its log, whose entries had a new format',
  },
  {
    seed: 140_000_019,
    minutes: 2,
    load: 'light',
    found:
      'a directory put back from before its last replacement was no corruption to the simulator, and got no time',
  },
  {
    seed: 7200,
    minutes: 2,
    load: 'light',
    found:
      'A directory was destroyed while another node was being removed. No majority of the remaining nodes was left.',
  },
  {
    seed: 122_512_015,
    minutes: 4,
    size: 3,
    load: 'light',
    watches: 'never',
    found:
      'a disk that failed while an old snapshot was deleted ended its node with INTERNAL instead of IO_FAILED',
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
    found: 'a node took a slow connect for a long round trip, and waited 28 s for the hello of a dead peer',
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
    found: 'the simulator expected a response from a cluster whose only directory it had emptied',
  },
  {
    seed: 387_147_618,
    minutes: 2,
    size: 3,
    watches: 'never',
    locks: 'never',
    extras: 'often',
    found:
      'a node whose idle log had failed ended with INTERNAL, not IO_FAILED, when it installed a snapshot',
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
      found: 'two corruptions of one directory together lost batches without a trace in the watermark file',
    }),
  ),
  {
    seed: 2,
    minutes: 0.5,
    found: 'a lying disk lost writes of a directory that was already replaced, and brought its snapshot back',
  },
  {
    seed: 1_673_673_609,
    minutes: 3,
    size: 3,
    watches: 'never',
    locks: 'never',
    extras: 'often',
    found:
      'the checker gave a revision to the later of two increments by 0, although the earlier had created the key',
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
      found: 'the simulator gave a distant zone a replication window that was smaller than the load',
    }),
  ),
  ...[248_238_309, 248_238_317].map(
    (seed): Regression => ({
      seed,
      minutes: 3,
      load: 'light',
      found: 'the simulated network sent a client its own frame in place of the reset of a dead connection',
    }),
  ),
  ...[670_049, 670_068].map(
    (seed): Regression => ({
      seed,
      minutes: 2,
      load: 'light',
      found: 'a node that lost power four times in two seconds was reported as two processes',
    }),
  ),
  ...(
    [
      [2_912_116, 'an archive was called corrupt when it had kept the files of a forked history'],
      [2_912_130, 'the simulator restored from a named snapshot beyond the last mark of the log'],
      [3_012_300, 'the simulator gave the last step of a repair no time'],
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
      [14, 'cluster time ran on while all disks hung'],
      [20, 'a single node deleted a live registration after its disk had hung'],
      [27, 'a live registration was deleted after all disks had hung for 15 s'],
      [30, 'three disks with syncs of 4 s never elected a leader'],
      [33, 'with one follower down, a leader with syncs of 2.5 s stepped down and every election timed out'],
    ] as const
  ).map(([seed, found]): Regression => ({ seed, minutes: 0.5, kinds: ['impaired-nodes'], found })),
];
