/**
 * Sorts many keys in steps, by an MSD radix sort: it splits them by the first byte in which they differ, and
 * then each group in the same way. A comparison sort reads each of a million keys twenty times, and cannot
 * pause.
 */
import { COST_US, type WorkMeter } from '../cost/meter.ts';

/** A group of at most this many keys is sorted by comparisons. */
const MAX_COMPARED_KEYS = 24;
/** The number of keys in one step. */
const STEP_KEYS = 128;

interface KeyGroup {
  readonly keys: string[];
  /** All keys of the group agree in at least this many first bytes. */
  readonly sharedBytes: number;
}

/**
 * Calls `emit` with each key in ascending order. The keys must be distinct. Empties `keys`, to free its
 * memory.
 */
export function* sortKeys(keys: string[], meter: WorkMeter, emit: (key: string) => void): Generator<void> {
  const groups: KeyGroup[] = [{ keys, sharedBytes: 0 }];
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    if (group.keys.length > MAX_COMPARED_KEYS) {
      groups.push(...(yield* split(group, meter)).toReversed());
    } else {
      for (const key of group.keys.toSorted()) {
        meter.charge(COST_US.element + COST_US.keyByte * key.length);
        emit(key);
      }
    }
    group.keys.length = 0;
    if (meter.isStepFull) yield;
  }
}

/** Returns at least two groups, in ascending order. */
function* split({ keys, sharedBytes }: KeyGroup, meter: WorkMeter): Generator<void, KeyGroup[]> {
  const [first = ''] = keys;
  let at = first.length;
  for (let from = 0; from < keys.length && at > sharedBytes; from += STEP_KEYS) {
    meter.charge(STEP_KEYS * (COST_US.element + COST_US.keyByte * (at - sharedBytes)));
    for (const key of keys.slice(from, from + STEP_KEYS)) at = firstDifference(first, key, sharedBytes, at);
    yield;
  }
  const buckets: string[][] = [];
  for (let from = 0; from < keys.length; from += STEP_KEYS) {
    for (const key of keys.slice(from, from + STEP_KEYS)) {
      (buckets[at < key.length ? key.charCodeAt(at) + 1 : 0] ??= []).push(key);
    }
    meter.charge(STEP_KEYS * 4 * COST_US.element);
    yield;
  }
  return Object.values(buckets).map((bucket) => ({ keys: bucket, sharedBytes: at + 1 }));
}

/**
 * Returns the first position in [from, end) at which the keys differ or `other` ends; `end` if there is none.
 */
function firstDifference(one: string, other: string, from: number, end: number): number {
  let at = from;
  while (at < end && at < other.length && one.charCodeAt(at) === other.charCodeAt(at)) at += 1;
  return at;
}
