import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { DurableState } from '../../../src/raft/contract/io.ts';
import type { LogPosition } from '../../../src/raft/contract/types.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { encodeEntries } from '../../../src/wire/log/entry-codec.ts';
import { runs } from '../../support/runs.ts';
import { crashCopy, type OpenedLog, openLogIn, temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { MEMBERS, readEntries, readWholeLog, writeToLog } from '../../unit/storage/log-calls.ts';
import { fetchSnapshot, makeSnapshot, snapshotAt } from '../../unit/storage/snapshot-calls.ts';
import {
  afterCompaction,
  afterSnapshotInstall,
  anyStep,
  apply,
  EMPTY,
  lastOf,
  type Model,
  modelOf,
  positionAt,
  type Step,
  writeFor,
} from './model.ts';

/** What happens between two writes. */
const anyPause = fc.oneof(
  { weight: 6, arbitrary: fc.constant('nothing' as const) },
  { weight: 1, arbitrary: fc.constant('closed and opened' as const) },
  { weight: 1, arbitrary: fc.constant('crashed and opened' as const) },
  { weight: 3, arbitrary: fc.constant('snapshot made' as const) },
  { weight: 1, arbitrary: fc.constant('snapshot fetched' as const) },
);

type Pause = typeof anyPause extends fc.Arbitrary<infer T> ? T : never;

/** A directory on LevelDB, with the model of its log. */
class Life {
  model = EMPTY;
  #dir = '';
  #opened: OpenedLog | null = null;
  #seq = 0;
  /** The index up to which a snapshot contains the log. */
  #committed = 0;

  get log(): LogStore {
    return this.#open.log;
  }

  get #open(): OpenedLog {
    if (this.#opened === null) throw new Error('not open');
    return this.#opened;
  }

  async open(dir: string): Promise<void> {
    this.#dir = dir;
    this.#opened = await openLogIn(dir);
  }

  async write(step: Step): Promise<void> {
    this.#seq += 1;
    const write = writeFor(this.model, step, this.#seq, this.#committed);
    await writeToLog(this.log, write);
    this.model = apply(this.model, write);
  }

  async pause(pause: Pause): Promise<void> {
    const { directory, log } = this.#open;
    const last = lastOf(this.model);
    const applied = positionAt(this.model, Math.max(this.#committed, last.index - (this.#seq % 3)));
    switch (pause) {
      case 'nothing':
        return;
      case 'snapshot made':
        if (applied.index > 0) await this.#makeSnapshot(applied);
        return;
      case 'snapshot fetched': {
        const ahead = { index: last.index + 7, term: last.term + 1 };
        await fetchSnapshot(directory.snapshots, snapshotAt(ahead, directory.snapshots.chunkBytes));
        await log.close();
        this.#opened = { directory, log: await directory.openLog(MEMBERS) };
        this.model = afterSnapshotInstall(this.model, ahead);
        this.#committed = ahead.index;
        break;
      }
      case 'closed and opened':
        await directory.close();
        await this.open(this.#dir);
        break;
      case 'crashed and opened': {
        const copy = await crashCopy(this.#dir);
        await directory.close();
        await this.open(copy);
      }
    }
    const found = await modelOf(this.log);
    expect(found).toEqual(afterCompaction(this.model, found.base.index));
    expectDerived(this.log.recovered, found);
  }

  /** Keeps two snapshots, and the log from the older one on. */
  async #makeSnapshot(last: LogPosition): Promise<void> {
    const { snapshots } = this.#open.directory;
    await makeSnapshot(snapshots, last, { idSuffix: this.#seq, chunks: 1 });
    this.#committed = last.index;
    const [newest, older] = snapshots.manifests;
    await snapshots.deleteAllExcept(new Set([newest?.id ?? '', older?.id ?? '']));
    if (older !== undefined) this.log.compact(older.last.index, () => {});
  }
}

describe('a log on LevelDB', () => {
  it('equals a simple model after any writes, truncations, snapshots, restarts and crashes', async () => {
    const steps = fc.array(fc.tuple(anyStep, anyPause), { minLength: 1, maxLength: 25 });
    // Compaction runs in the background, so this example is long enough to read the log after several
    // compactions.
    const many = Array.from({ length: 12 }, (_, i): [Step, Pause] => [
      { cut: 0, sizes: [i, 300], newTerm: false },
      'snapshot made',
    ]);
    let compacted = 0;
    await fc.assert(
      fc.property(steps, async (script) => {
        const life = new Life();
        await life.open(await temporaryDirectory());
        for (const [step, pause] of script) {
          await life.write(step);
          const left = afterCompaction(life.model, life.log.baseIndex);
          expect(await readWholeLog(life.log, lastOf(left).index)).toEqual(left.entries);
          if (left.base.index > life.model.base.index) compacted += 1;
          await life.pause(pause);
        }
      }),
      { numRuns: runs(25), examples: [[many]] },
    );
    expect(compacted).toBeGreaterThan(2);
  });

  it('returns any range in parts of any size, without a gap', async () => {
    const dir = await temporaryDirectory();
    const { log } = await openLogIn(dir);
    let model = EMPTY;
    for (const [seq, sizes] of [
      [40, 1, 300],
      [],
      [7, 5_000, 8, 8],
      [90],
      [300_000, 4],
      [12, 12, 12],
    ].entries()) {
      const write = writeFor(model, { cut: 0, sizes, newTerm: seq % 2 === 0 }, seq + 1);
      await writeToLog(log, write);
      model = apply(model, write);
    }
    const last = model.entries.length;
    const anyRange = fc.tuple(fc.integer({ min: 1, max: last }), fc.nat(last), fc.nat(6_000));
    await fc.assert(
      fc.property(anyRange, async ([from, more, maxBytes]) => {
        const to = Math.min(last, from + more);
        const found = await readEntries(log, from, to, maxBytes);
        expect(found.length).toBeGreaterThan(0);
        const expected = model.entries.slice(from - 1, from - 1 + found.length);
        expect(Buffer.compare(encodeEntries(found), encodeEntries(expected))).toBe(0);
        const bytes = encodeEntries(found.slice(0, -1)).length;
        expect(found.length === 1 || bytes < maxBytes).toBe(true);
        expect(found.at(-1)?.index).toBeLessThanOrEqual(to);
      }),
      {
        numRuns: runs(200),
        // Also continues after the end of the last part, and without any space.
        examples: [[[1, 2, 6_000]], [[4, 0, 0]]],
      },
    );
  });
});

/** Checks that the recovered terms and memberships match the entries. */
function expectDerived({ terms, last, memberships }: DurableState, found: Model): void {
  for (const { index, term } of found.entries) {
    expect(terms.findLast((run) => run.from <= index)?.term).toBe(term);
  }
  expect(last).toEqual(lastOf(found));
  const history = found.entries.flatMap((entry) =>
    entry.kind === 'membership' ? [{ index: entry.index, membership: entry.membership }] : [],
  );
  expect(memberships.slice(1)).toEqual(history);
}
