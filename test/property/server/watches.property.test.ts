/** Compares watches with a simple model for any order of writes, new watches, credits and compactions. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';

import type { DataOperation, KeyRange } from '../../../src/kv/contract/operation-and-query-types.ts';
import { inRange, keyToLatin1, toLatin1Range } from '../../../src/kv/tables/key-text.ts';
import type { SchedulerOptions } from '../../../src/server/scheduling/scheduler.ts';
import type { WatchFilter } from '../../../src/wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../../../src/wire/messages/watch-events.ts';
import { decodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import type { KeyChange } from '../../simulator/model/state.ts';
import { textToBytes } from '../../simulator/model/state.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';
import { WatchFixture } from '../../unit/server/loop/watches/watcher.ts';
import { anyKey, anyOperation, anyRange } from '../kv/arbitraries.ts';
import { Reference } from '../kv/reference.ts';

/**
 * Either the smallest possible amount per turn, so that a few changes already are a large revision, or the
 * amount that a node uses.
 */
const paces = [
  {
    pieces: { MAX_SCANNED_PER_CHUNK: 1, MAX_SYNCED_CHANGES: 1 },
    budgets: { notify: { maxUs: 0.05 }, catchUp: { maxUs: 0.05 } },
  },
  {
    pieces: { MAX_SCANNED_PER_CHUNK: 2, MAX_SYNCED_CHANGES: 3 },
    budgets: { notify: { maxUs: 5 }, catchUp: { maxUs: 5 } },
  },
  { pieces: {}, budgets: {} },
];
const costs = vi.hoisted(() => ({ pace: {} }));
vi.mock(import('../../../src/server/loop/watches/costs.ts'), async (importOriginal) => {
  const usual = await importOriginal();
  return new Proxy(usual, { get: (_, name) => Reflect.get({ ...usual, ...costs.pace }, name) });
});

type Step =
  | { readonly do: 'apply'; readonly operations: readonly DataOperation[] }
  | { readonly do: 'watch'; readonly wanted: Wanted }
  | { readonly do: 'credit'; readonly watch: number; readonly bytes: number }
  | { readonly do: 'requestProgress'; readonly watch: number }
  | { readonly do: 'rest'; readonly ms: number; readonly cleanUp: number };

interface Wanted {
  readonly range: KeyRange;
  readonly filter: WatchFilter;
  readonly previous: boolean;
  /** The start revision minus the compact revision. It can be higher than the current revision. */
  readonly above: number;
  readonly progressMs: number;
  readonly creditBytes: number;
}

const everything: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };
/** Changes many keys in one revision. */
const anyMany: fc.Arbitrary<DataOperation> = fc.oneof(
  fc.uniqueArray(anyKey, { minLength: 2, maxLength: 9, selector: keyToLatin1 }).map((keys) => {
    const puts = keys.map(
      (key) => ({ type: 'put', key, value: key, conditions: [], returnPrevious: false }) as const,
    );
    return { type: 'txn', when: [], do: puts, otherwise: [] } as const;
  }),
  fc.constant({ type: 'delete', target: everything, conditions: [], returnPrevious: false } as const),
);
const credit = fc.oneof(fc.nat({ max: 300 }), fc.constant(1 << 20));
const anyStep: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constant('apply' as const),
      operations: fc.array(fc.oneof(anyOperation, anyMany), { minLength: 1, maxLength: 5 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('watch' as const),
      wanted: fc.record({
        range: fc.oneof(anyRange, fc.constant(everything)),
        filter: fc.constantFrom<WatchFilter>('all', 'all', 'puts', 'deletes'),
        previous: fc.boolean(),
        above: fc.nat({ max: 40 }),
        progressMs: fc.constantFrom(0, 100, 250),
        creditBytes: credit,
      }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant('credit' as const), watch: fc.nat({ max: 9 }), bytes: credit }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant('requestProgress' as const), watch: fc.nat({ max: 9 }) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('rest' as const),
      ms: fc.nat({ max: 300 }),
      cleanUp: fc.nat({ max: 20 }),
    }),
  },
);

/** Compares the events of one watch with the expected ones. */
class Watcher {
  readonly from: number;
  readonly #wanted: Wanted;
  readonly #model: Reference;
  readonly #batches: { readonly revision: number; readonly events: WireWatchEvent[] }[] = [];
  #isOpen = false;
  #through = 0;
  hasEnded = false;

  constructor(wanted: Wanted, from: number, model: Reference) {
    this.#wanted = wanted;
    this.#model = model;
    this.from = from;
  }

  hear(message: WatchFixture['sent'][number]['message']): void {
    expect(this.hasEnded).toBe(false);
    if (message.type === 'failed') {
      expect(message.code).toBe('COMPACTED');
      this.hasEnded = true;
      return;
    }
    if (message.type === 'progress') {
      expect(this.#isOpen).toBe(false);
      this.#through = message.revision;
      expect(plainBytes(this.#batches)).toEqual(
        this.#expected().filter(({ revision }) => revision <= message.revision),
      );
      return;
    }
    const decoded = decodeWatchEvents(message.events, { maxFrameBytes: 1 << 26 });
    if (!decoded.ok) throw new Error(decoded.reason);
    expect(message.revision).toBeGreaterThan(this.#through);
    const last = this.#isOpen ? this.#batches.at(-1) : undefined;
    if (last === undefined) {
      this.#batches.push({ revision: message.revision, events: [...decoded.value] });
    } else {
      expect(message.revision).toBe(last.revision);
      last.events.push(...decoded.value);
    }
    this.#isOpen = message.more;
  }

  end(): void {
    const expected = this.#expected();
    const got = plainBytes(this.#batches);
    if (!this.hasEnded) expect(got).toEqual(expected);
    else if (this.#isOpen) expect(this.#batches.length).toBeLessThanOrEqual(expected.length);
    else expect(got).toEqual(expected.slice(0, this.#batches.length));
  }

  #expected(): { readonly revision: number; readonly events: WireWatchEvent[] }[] {
    const range = toLatin1Range(this.#wanted.range);
    const batches: { readonly revision: number; readonly events: WireWatchEvent[] }[] = [];
    for (const event of this.#model.changesFrom(this.from)) {
      const isDeletion = event.after === null;
      if (!inRange(event.key, range)) continue;
      if (this.#wanted.filter === (isDeletion ? 'puts' : 'deletes')) continue;
      const last = batches.at(-1);
      if (last?.revision === event.revision) last.events.push(this.#event(event));
      else batches.push({ revision: event.revision, events: [this.#event(event)] });
    }
    return batches;
  }

  #event({ revision, key, before, after }: KeyChange): WireWatchEvent {
    const previous = this.#wanted.previous ? before : null;
    return after === null
      ? { type: 'delete', key: textToBytes(key), revision, previous }
      : { type: 'put', record: after, previous };
  }
}

function play(steps: readonly Step[], budgets: SchedulerOptions['budgets']): void {
  // Small messages, so that revisions with more than one event need several.
  const fixture = new WatchFixture({ maxPageBytes: 100 }, budgets);
  const model = new Reference();
  const watchers: Watcher[] = [];
  const hear = (): void => {
    for (const { id, message } of fixture.sent.splice(0)) watchers[id - 1]?.hear(message);
  };
  for (const step of steps) {
    if (step.do === 'apply') {
      model.apply(0, step.operations);
      fixture.run(...step.operations);
    } else if (step.do === 'watch') {
      const { range, filter, previous, above, progressMs, creditBytes } = step.wanted;
      const from = Math.max(1, model.state.compactRevision) + above;
      watchers.push(new Watcher(step.wanted, from, model));
      fixture.watch(watchers.length, { range, filter, previous, from, progressMs, creditBytes });
    } else if (step.do === 'credit') {
      fixture.watches.credit(1, step.watch + 1, step.bytes);
    } else if (step.do === 'requestProgress') {
      fixture.watches.requestProgress(1, step.watch + 1);
    } else {
      fixture.now += step.ms;
      fixture.store.machine.cleanUp(step.cleanUp, fixture.watches.firstUnsent);
      fixture.turn();
    }
    hear();
  }
  for (const number of watchers.keys()) fixture.watches.credit(1, number + 1, 1 << 30);
  fixture.settle();
  hear();
  for (const watcher of watchers) watcher.end();
}

test('each watch receives every change in its range once and in order, and progress never runs ahead of the changes', async () => {
  const steps = fc.array(anyStep, { minLength: 5, maxLength: 60, size: 'max' });
  const property = fc.property(steps, fc.constantFrom(...paces), (each, pace) => {
    costs.pace = pace.pieces;
    play(each, pace.budgets);
  });
  await fc.assert(property, { numRuns: runs(150) });
});
