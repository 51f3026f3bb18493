import { describe, expect, test } from 'vitest';

import { report } from '../../support/report.ts';
import { runs } from '../../support/runs.ts';
import { type SimulationOptions, type Summary, simulate } from './simulation.ts';

const SEEDS = Number(process.env['RAFT_SEEDS'] ?? runs(120));
const FIRST_SEED = Number(process.env['RAFT_FIRST_SEED'] ?? 1);
const TRACE_LINES = 120;

describe.each([3, 5])(
  '%i nodes that crash and pause, with messages that are lost, repeated and reordered',
  (size) => {
    test('satisfy all invariants of Raft, and work again after the faults are repaired', {
      timeout: 3_600_000,
    }, () => {
      const summaries: Summary[] = [];
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
        summaries.push(simulateWithTraceOnFailure(seed, size));
      }
      expectCoverage(summaries);
    });

    test('satisfy all invariants of Raft while they compact their logs at any time and install snapshots', {
      timeout: 3_600_000,
    }, () => {
      const summaries: Summary[] = [];
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
        summaries.push(simulateWithTraceOnFailure(seed, size, { snapshots: true }));
      }
      expectCoverage(summaries);
      const installs = summaries.reduce((sum, summary) => sum + summary.installs, 0);
      report(`${installs} snapshots installed in ${SEEDS} histories of ${size} nodes`);
      expect(installs).toBeGreaterThan(SEEDS / 2);
    });
  },
);

describe.each([1, 3, 5])('%i initial voters and membership changes', (size) => {
  test('satisfy all invariants of Raft, and work again after the faults are repaired', {
    timeout: 3_600_000,
  }, () => {
    const summaries: Summary[] = [];
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
      summaries.push(simulateWithTraceOnFailure(seed, size, { changes: true, snapshots: seed % 2 === 0 }));
    }
    const changes = average(summaries, (summary) => summary.changes);
    report(`${changes.toFixed(1)} memberships committed in a history, on average`);
    expect(changes).toBeGreaterThan(5);
    expect(average(summaries, (summary) => summary.committed)).toBeGreaterThan(50);
  });
});

/** Ensures that enough happened in the runs to test anything. */
function expectCoverage(summaries: readonly Summary[]): void {
  expect(summaries.every((summary) => summary.committed > 9)).toBe(true);
  expect(average(summaries, (summary) => summary.committed)).toBeGreaterThan(50);
  expect(average(summaries, (summary) => summary.reads)).toBeGreaterThan(20);
  expect(average(summaries, (summary) => summary.terms)).toBeGreaterThan(2);
  expect(average(summaries, (summary) => summary.faults)).toBeGreaterThan(5);
}

test('a seed always gives the same history', () => {
  const traces = [1, 2].map(() => {
    const trace: string[] = [];
    simulate(7, 3, { trace, snapshots: true });
    return trace;
  });
  expect(traces[0]?.length).toBeGreaterThan(500);
  expect(traces[0]).toEqual(traces[1]);
});

/** Runs a seed that violates an invariant again, to record its history. */
function simulateWithTraceOnFailure(seed: number, size: number, options: SimulationOptions = {}): Summary {
  try {
    return simulate(seed, size, options);
  } catch (error) {
    const trace: string[] = [];
    try {
      simulate(seed, size, { ...options, trace });
    } catch {
      // The same error is expected again. Now its history is known.
    }
    const lastEvents = trace.slice(-TRACE_LINES).join('\n');
    throw new Error(`seed ${seed}, ${size} nodes: ${String(error)}\n${lastEvents}`, { cause: error });
  }
}

function average(summaries: readonly Summary[], of: (summary: Summary) => number): number {
  return summaries.reduce((sum, summary) => sum + of(summary), 0) / summaries.length;
}
