import * as fc from 'fast-check';

import type { Entry } from '../../../src/raft/contract/entry.ts';
import type { LogWrite } from '../../../src/raft/contract/io.ts';
import type { HardState, LogIndex, LogPosition } from '../../../src/raft/contract/types.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { nodeId, readWholeLog } from '../../unit/storage/log-calls.ts';

/** A simple model of the log: an array that each write replaces. */
export interface Model {
  /** The position before the first entry. */
  readonly base: LogPosition;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The commit index at the time of the write. Entries up to it are never truncated. */
  readonly commitHint: LogIndex;
}

export const EMPTY: Model = {
  base: { index: 0, term: 0 },
  entries: [],
  hardState: { term: 0, votedFor: null },
  commitHint: 0,
};

export function lastOf(model: Model): LogPosition {
  return positionAt(model, Infinity);
}

/** Returns the position at `index`, or the last one if the log is shorter. */
export function positionAt({ base, entries }: Model, index: LogIndex): LogPosition {
  const { index: found, term } = entries.slice(0, Math.max(0, index - base.index)).at(-1) ?? base;
  return { index: found, term };
}

/** Returns the model after everything up to `base` has been compacted. */
export function afterCompaction(model: Model, base: LogIndex): Model {
  const count = base - model.base.index;
  if (count <= 0) return model;
  return {
    ...model,
    base: positionAt(model, base),
    entries: model.entries.slice(count),
    commitHint: Math.max(model.commitHint, base),
  };
}

/** Returns the model after installing a snapshot that does not match the log, which discards all entries. */
export function afterSnapshotInstall({ hardState }: Model, last: LogPosition): Model {
  const { term } = last;
  return {
    base: last,
    entries: [],
    hardState: term > hardState.term ? { term, votedFor: null } : hardState,
    commitHint: last.index,
  };
}

/** One write, relative to the end of the log at that time. */
export interface Step {
  /** The number of entries to truncate. If it is more than the log has, all are removed. */
  readonly cut: number;
  readonly sizes: readonly number[];
  readonly newTerm: boolean;
}

export const anyStep: fc.Arbitrary<Step> = fc.record({
  cut: fc.oneof(
    { weight: 3, arbitrary: fc.constant(0) },
    { weight: 1, arbitrary: fc.integer({ min: 1, max: 12 }) },
  ),
  sizes: fc.array(fc.integer({ min: 0, max: 300 }), { maxLength: 8 }),
  newTerm: fc.boolean(),
});

/** `committed` is the current commit index, if it is higher than the stored one. */
export function writeFor(model: Model, step: Step, seq: number, committed = 0): LogWrite {
  const last = lastOf(model).index;
  const commitHint = Math.max(model.commitHint, committed);
  const kept = Math.max(commitHint, last - step.cut);
  const term = model.hardState.term + (step.newTerm || model.hardState.term === 0 ? 1 : 0);
  const hardState = term === model.hardState.term ? null : { term, votedFor: nodeId(`n${(seq % 3) + 1}`) };
  return {
    seq,
    hardState,
    truncateFrom: kept < last ? kept + 1 : null,
    append: step.sizes.map((size, i) => entryOf(kept + 1 + i, term, size)),
    commitHint,
  };
}

export function apply(model: Model, write: LogWrite): Model {
  const kept = model.entries.slice(0, (write.truncateFrom ?? Infinity) - 1 - model.base.index);
  return {
    base: model.base,
    entries: [...kept, ...write.append],
    hardState: write.hardState ?? model.hardState,
    commitHint: write.commitHint,
  };
}

export async function modelOf(log: LogStore): Promise<Model> {
  const { hardState, base, last, commitHint } = log.recovered;
  return { base, entries: await readWholeLog(log, last.index), hardState, commitHint };
}

function entryOf(index: number, term: number, size: number): Entry {
  if (size % 7 === 0) return { kind: 'noop', index, term, termId: 0 };
  if (size % 11 === 0) {
    const membership = { voters: [nodeId('n1'), nodeId(`n${(size % 5) + 2}`)], outgoing: [], learners: [] };
    return { kind: 'membership', index, term, membership };
  }
  return { kind: 'command', index, term, data: new Uint8Array(size).fill(index * 31 + term) };
}

/** Returns a step that depends only on its number, so that two processes know it without communicating. */
export async function stepAt(seq: number): Promise<Step> {
  const [step] = await fc.sample(anyStep, { seed: seq, numRuns: 1 });
  if (step === undefined) throw new Error('no step');
  return step;
}
