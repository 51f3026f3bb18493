import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { Entry } from '../../../src/raft/index.ts';
import { EntryTail, entryBytes } from '../../../src/raft/log/entry-tail.ts';
import { TermRuns } from '../../../src/raft/log/term-runs.ts';
import { WriteQueue } from '../../../src/raft/log/write-queue.ts';
import { InflightWindow, Progress } from '../../../src/raft/state/progress.ts';
import { UncommittedEntries } from '../../../src/raft/state/uncommitted-entries.ts';
import { runs } from '../../support/runs.ts';
import { nodeId } from './ids.ts';

const RUNS = { numRuns: runs(1_000) };

/** A change of a log: appends entries, possibly with a later term, or truncates or compacts it. */
const logChange = fc.oneof(
  fc.record({ append: fc.integer({ min: 1, max: 4 }), later: fc.integer({ min: 0, max: 3 }) }),
  fc.record({ cut: fc.integer({ min: 1, max: 12 }) }),
  fc.record({ compact: fc.integer({ min: 1, max: 12 }) }),
);

test('run-length encoded terms match a plain list of terms after any appends, truncations and compactions', async () => {
  await fc.assert(
    fc.property(fc.array(logChange, { maxLength: 12 }), (changes) => {
      const list: number[] = [];
      let base = 0;
      let termRuns = new TermRuns({ index: 0, term: 0 }, [], 0);
      for (const change of changes) {
        if ('cut' in change) {
          const from = Math.max(change.cut, base + 1);
          list.length = Math.min(list.length, from - 1);
          termRuns.truncateFrom(from);
        } else if ('compact' in change) {
          base = Math.max(base, Math.min(change.compact, list.length));
          termRuns.compact(base);
        } else {
          const term = (list.at(-1) ?? 1) + change.later;
          for (let i = 0; i < change.append; i += 1) {
            list.push(term);
            termRuns.append({ kind: 'noop', index: list.length, term, termId: 0 });
          }
        }
        agree(termRuns, list, base);
        termRuns = new TermRuns({ index: base, term: list[base - 1] ?? 0 }, runsOf(list, base), list.length);
        agree(termRuns, list, base);
      }
    }),
    RUNS,
  );
});

function agree(termRuns: TermRuns, list: readonly number[], base: number): void {
  expect(termRuns.lastIndex).toBe(list.length);
  expect(termRuns.lastTerm).toBe(list.at(-1) ?? 0);
  expect(termRuns.base).toEqual({ index: base, term: list[base - 1] ?? 0 });
  for (let index = 0; index <= list.length + 1; index += 1) {
    const known = index >= base && index <= list.length;
    const expected = known ? (list[index - 1] ?? 0) : null;
    if (termRuns.termAt(index) !== expected) {
      expect({ index, term: termRuns.termAt(index) }).toEqual({ index, term: expected });
    }
    for (let term = 0; term <= (list.at(-1) ?? 0); term += 1) {
      const at = list.findLastIndex((each, place) => place < index && each <= term) + 1;
      const found = termRuns.lastWithTermAtMost(index, term);
      const wanted = at < base ? null : { index: at, term: list[at - 1] ?? 0 };
      if (found?.index !== wanted?.index || found?.term !== wanted?.term) {
        expect({ index, term, found }).toEqual({ index, term, found: wanted });
      }
    }
  }
}

/** Returns the runs of the terms after `base`. */
function runsOf(list: readonly number[], base: number): { from: number; term: number; id: number }[] {
  return list.flatMap((term, at) =>
    at < base || (at > base && term === list[at - 1]) ? [] : [{ from: at + 1, term, id: 0 }],
  );
}

/**
 * Compares the queue with a disk that performs writes in order. The queue may report fewer entries as durable
 * than there are, but never more: each reported entry must equal the log's current entry at that index.
 */
test('the write queue reports an entry as durable only if the disk contains its current version', async () => {
  const action = fc.oneof(
    fc.record({ append: fc.integer({ min: 1, max: 3 }) }),
    fc.record({ cut: fc.integer({ min: 1, max: 6 }) }),
    fc.constant({ issue: true }),
    fc.record({ finish: fc.integer({ min: 1, max: 3 }) }),
  );
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 30 }), (actions) => {
      const model = new WriteModel();
      for (const each of actions) {
        if ('append' in each) model.append(each.append);
        else if ('cut' in each) model.cut(each.cut);
        else if ('finish' in each) model.finish(each.finish);
        else model.issue();
        model.check();
      }
      model.issue();
      model.finish(Infinity);
      model.check();
      expect(model.queue.durable.index).toBe(model.log.length);
    }),
    { numRuns: runs(5_000) },
  );
});

class WriteModel {
  readonly queue = new WriteQueue({ term: 0, votedFor: null }, 0);
  readonly log: number[] = [];
  readonly #disk: number[] = [];
  readonly #open: { seq: number; content: readonly number[] }[] = [];
  #serial = 0;

  append(count: number): void {
    for (let i = 0; i < count; i += 1) this.log.push((this.#serial += 1));
  }

  cut(index: number): void {
    if (index > this.log.length) return;
    this.log.length = index - 1;
    this.queue.truncateFrom(index);
  }

  /** A write makes the disk equal to the log at the time of the call. */
  issue(): void {
    const seq = this.queue.recordIssuedWrite({ term: this.#serial, votedFor: null }, this.log.length, 0);
    this.#open.push({ seq, content: [...this.log] });
  }

  /** Several writes complete together with one acknowledgement. */
  finish(count: number): void {
    const done = this.#open.splice(0, count).at(-1);
    if (done === undefined) return;
    this.#disk.splice(0, Infinity, ...done.content);
    this.queue.acknowledge(done.seq);
  }

  check(): void {
    const { index } = this.queue.durable;
    expect(this.log.slice(0, index)).toEqual(this.#disk.slice(0, index));
    expect(this.#disk.length).toBeGreaterThanOrEqual(index);
  }
}

test('a tail of entries keeps its order and its byte count correct after any pushes, truncations and evictions', async () => {
  const action = fc.oneof(
    fc.record({ push: fc.integer({ min: 0, max: 50 }) }),
    fc.record({ cut: fc.integer({ min: 1, max: 40 }) }),
    fc.record({ evict: fc.integer({ min: 0, max: 40 }), maxBytes: fc.integer({ min: 0, max: 500 }) }),
  );
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 60 }), (actions) => {
      const tail = new EntryTail(1);
      let list: Entry[] = [];
      let end = 1;
      for (const each of actions) {
        if ('push' in each) {
          const entry: Entry = { kind: 'command', index: end, term: 1, data: new Uint8Array(each.push) };
          tail.push(entry);
          list.push(entry);
          end += 1;
        } else if ('cut' in each && each.cut <= end) {
          tail.truncateFrom(each.cut);
          list = list.filter(({ index }) => index < each.cut);
          end = each.cut;
        } else if ('evict' in each) {
          tail.evict(each.evict, each.maxBytes);
          while (sizeOf(list) > each.maxBytes && (list[0]?.index ?? Infinity) <= each.evict) list.shift();
        }
        expect(tail.bytes).toBe(sizeOf(list));
        expect(tail.end).toBe(end);
        if (list.length > 0) expect(tail.slice(tail.first, end - 1, Infinity)).toEqual(list);
        else expect(tail.first).toBe(end);
      }
    }),
    RUNS,
  );
});

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

test('a tail releases the memory of evicted entries', () => {
  const tail = new EntryTail(1);
  for (let index = 1; index <= 10_000; index += 1) {
    tail.push({ kind: 'noop', index, term: 1, termId: 0 });
    tail.evict(index, 320);
  }
  expect(tail.bytes).toBe(320);
  expect(tail.slice(tail.first, 10_000, Infinity)).toHaveLength(10);
});

test('the in-flight window is full at its limits but always admits one message, and acknowledgements free it', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 4 }),
      fc.integer({ min: 0, max: 90 }),
      fc.array(fc.integer({ min: 0, max: 60 })),
      (maxCount, maxBytes, sizes) => {
        const window = new InflightWindow(maxCount, maxBytes);
        let open: { last: number; size: number }[] = [];
        sizes.forEach((size, last) => {
          const bytes = open.reduce((sum, each) => sum + each.size, 0);
          expect(window.isFull).toBe(open.length >= maxCount || (open.length > 0 && bytes >= maxBytes));
          if (window.isFull) {
            const match = open[0]?.last ?? 0;
            window.release(match);
            open = open.filter((each) => each.last > match);
          }
          window.add(last, size);
          open.push({ last, size });
        });
        window.release(Infinity);
        expect([window.messages, window.bytes]).toEqual([0, 0]);
      },
    ),
    RUNS,
  );
});

test('the next index of a follower stays above its match index, and only outdated rejections count as stale', async () => {
  const event = fc.oneof(
    fc.record({ sent: fc.integer({ min: 0, max: 5 }) }),
    fc.record({ accepted: fc.integer({ min: 0, max: 40 }) }),
    fc.record({ rejected: fc.integer({ min: 0, max: 40 }), hint: fc.integer({ min: 0, max: 40 }) }),
  );
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 40 }), (events) => {
      const progress = new Progress(nodeId('B'), 10, { windowMessages: 3, windowBytes: 1_000 }, 0);
      let match = 0;
      let sent = 9;
      for (const each of events) {
        const before = { state: progress.state, next: progress.nextIndex };
        if ('sent' in each) {
          if (progress.canSendEntries) progress.recordSent(progress.nextIndex - 1 + each.sent, each.sent);
        } else if ('accepted' in each) {
          progress.recordAccepted(Math.min(each.accepted, sent), 0);
          match = Math.max(match, Math.min(each.accepted, sent));
        } else if (each.rejected > sent) {
          continue; // A peer cannot reject an index that was never sent.
        } else if (progress.isStaleRejection(each.rejected)) {
          const open = { from: before.state === 'probe' ? before.next - 1 : match + 1, to: before.next - 1 };
          expect(each.rejected < open.from || each.rejected > open.to).toBe(true);
        } else {
          progress.becomeProbe(Math.min(each.hint, each.rejected - 1) + 1);
          expect(progress.nextIndex).toBeLessThanOrEqual(before.next);
        }
        sent = Math.max(sent, progress.nextIndex - 1);
        expect(progress.matchIndex).toBe(match);
        expect(progress.nextIndex).toBeGreaterThan(match);
        expect(progress.inFlight).toBeLessThanOrEqual(3);
      }
    }),
    RUNS,
  );
});

test('a backlog reports the number of waiting bytes and how long the oldest entry has waited', async () => {
  await fc.assert(
    fc.property(
      fc.array(
        fc.record({
          bytes: fc.integer({ min: 0, max: 9 }),
          wait: fc.integer({ min: 0, max: 2 }),
          commit: fc.boolean(),
        }),
      ),
      (steps) => {
        const backlog = new UncommittedEntries();
        let open: { last: number; bytes: number; since: number }[] = [];
        let now = 0;
        steps.forEach(({ bytes, wait, commit }, last) => {
          now += wait;
          backlog.add(last, bytes, now);
          open.push({ last, bytes, since: now });
          const oldest = open[0]?.since;
          if (commit) {
            open = open.filter((each) => each.since !== oldest);
            backlog.commit(open.length === 0 ? last : (open[0]?.last ?? 0) - 1);
          }
          expect(backlog.bytes).toBe(open.reduce((sum, each) => sum + each.bytes, 0));
          expect(backlog.oldestSince).toBe(open[0]?.since ?? null);
          expect(backlog.canAccept(5, 10)).toBe(backlog.bytes === 0 || backlog.bytes <= 5);
        });
      },
    ),
    RUNS,
  );
});
