/**
 * Searches for request sequences with which one user stalls another, or grows a full store. Nothing here is
 * specific to an operation: stores are built by repeating pairs of operations from their table, each kind of
 * record that appears is overwritten with expensive content, and then every operation is sent in a burst
 * through a real node loop.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import type { KvRecord, Operation } from '../../../../src/kv/index.ts';
import { bytes, text } from '../../../unit/kv/store.ts';
import { type FieldValues, USER_OPERATIONS } from './requests.ts';
import { BURST, SharedNode } from './shared-node.ts';
import { ID, LARGEST_VALUE, QUEUE, times } from './stores.ts';

const REPEATS = 4_000;
/** Enough repetitions to see which records a pair of operations creates. */
const TRIAL_REPEATS = 3;
const MAX_WAIT_US = 1_000_000;
const MAX_GROWTH_WHEN_FULL_BYTES = 8 << 20;
const MAX_OVERWRITTEN_BYTES = 128 << 20;
const TTL_MS = 5_000;
const TIMEOUT = { timeout: 1_200_000 };
const PAIRS = USER_OPERATIONS.flatMap((first) => USER_OPERATIONS.map((second) => [first, second]));
const nestedJson = (length: number) =>
  bytes(`{"a":${'['.repeat(length / 2 - 3)}${']'.repeat(length / 2 - 3)}}`);
const CONTENTS = [bytes(JSON.stringify({ error: '\0'.repeat(680) })), nestedJson(32_000), LARGEST_VALUE];

const PROFILES: Readonly<Record<string, FieldValues>> = {
  'short names': { queue: QUEUE },
  'long names': { queue: bytes(`~queue/${'q'.repeat(4_096)}#`) },
  'long names and delays': { queue: bytes(`~queue/${'q'.repeat(4_096)}#`), delayMs: TTL_MS },
};

/** Returns the field values of the `number`th repetition. Counters count up, as sequence numbers must. */
function fieldsAt(profile: FieldValues, number: number): FieldValues {
  const plain = { note: bytes(''), valueOrKeep: bytes('1'), ttlMs: TTL_MS, renewedIds: [ID] };
  // A burst repeats the last push, which has no dedupId so that each copy adds a job.
  const dedupId = bytes(number < REPEATS ? String(number) : '');
  return { ...plain, dedupId, key: bytes(`k/${number}`), count: number, ...profile };
}

function kindOf({ key }: KvRecord): string {
  return text(key).replaceAll(/\d+/gu, 'N').replace(/q{2,}/u, 'q');
}

function build(profile: FieldValues, pair: typeof USER_OPERATIONS, repeats: number): SharedNode {
  const node = new SharedNode();
  node.send([{ type: 'leaseGrant', id: ID, ttlMs: TTL_MS }]);
  for (const make of pair) node.send(times(repeats, (at) => make(fieldsAt(profile, at + 1))));
  return node;
}

function overwrite(node: SharedNode, kind: string, value: Uint8Array): SharedNode {
  const records = node.records.filter((record) => kindOf(record) === kind);
  const plain = { type: 'put', value, conditions: [], returnPrevious: false, ttlMs: 'keep' } as const;
  node.send(
    records
      .slice(0, value === LARGEST_VALUE ? 1 : MAX_OVERWRITTEN_BYTES / value.length)
      .map(
        ({ key, lease }): Operation => (lease === 0n ? { ...plain, key } : { ...plain, key, lease: 'keep' }),
      ),
  );
  return node;
}

/**
 * Yields a store for each pair that creates a new kind of record, and its variants with overwritten records.
 */
function* reachableStores(profile: FieldValues): Generator<[name: string, create: () => SharedNode]> {
  const known = new Set(['bystander']);
  for (const pair of PAIRS) {
    const kinds = new Set(build(profile, pair, TRIAL_REPEATS).records.map(kindOf));
    if ([...kinds].every((kind) => known.has(kind))) continue;
    const name = pair.map((make) => make({}).type).join(' and ');
    yield [name, () => build(profile, pair, REPEATS)];
    for (const kind of kinds) {
      known.add(kind);
      for (const value of kind === 'bystander' ? [] : CONTENTS) {
        yield [
          `${name}, ${value.length} bytes in ${kind}`,
          () => overwrite(build(profile, pair, REPEATS), kind, value),
        ];
      }
    }
  }
}

for (const [title, profile] of Object.entries(PROFILES)) {
  test(`with ${title}, the sequences create deduplication records`, () => {
    const pushes = USER_OPERATIONS.filter((make) => make({}).type === 'queuePush');
    expect(build(profile, pushes, TRIAL_REPEATS).records.map(kindOf).join(' ')).toContain('#dedup/');
  });

  // One test per store, because all of them together can take longer than the timeout.
  for (const [name, create] of reachableStores(profile)) {
    test(`with ${title}, no burst or expiry stalls another user after ${name}`, TIMEOUT, () => {
      let node = create();
      for (const make of USER_OPERATIONS) {
        const { leaseCount } = node.machine;
        const operation = make({
          ...fieldsAt(profile, REPEATS),
          key: bytes('k/1'),
          conditions: [{ type: 'absent' }],
        });
        expect
          .soft(node.send(times(BURST, () => operation)), `${operation.type} after ${name}`)
          .toBeLessThan(MAX_WAIT_US);
        if (node.machine.leaseCount < leaseCount) node = create();
      }
      expect.soft(node.wait(2 * TTL_MS), `expiry after ${name}`).toBeLessThan(MAX_WAIT_US);
      expect(node.machine.leaseCount).toBe(0);
    });
  }

  test(`with ${title}, no pair of operations keeps growing a full store`, TIMEOUT, () => {
    for (const pair of PAIRS) {
      const node = new SharedNode();
      node.reportFullHeap();
      const round = (at: number) =>
        pair.map((make) =>
          make({
            ...fieldsAt(profile, 1),
            dedupId: bytes(at % 2 === 0 ? '' : String(at)),
            int64: BigInt(at + 1),
          }),
        );
      node.send(times(TRIAL_REPEATS, round).flat());
      if (node.machine.keyCount > 0) node.send(times(REPEATS, round).flat());
      const keyBytes = node.records.reduce((sum, { key }) => sum + key.length, 0);
      expect
        .soft(keyBytes, pair.map((make) => make({}).type).join(' and '))
        .toBeLessThan(MAX_GROWTH_WHEN_FULL_BYTES);
    }
  });
}
