import { expect, test } from 'vitest';

import type { MemberId } from '../../../src/raft/index.ts';
import { Invariants } from '../../simulator/invariants/all-invariants.ts';
import type { Observation, ObservationType } from '../../simulator/invariants/model/invariant.ts';
import { report } from '../../support/report.ts';
import { runs } from '../../support/runs.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { nodeId } from '../raft/ids.ts';
import { type Observer, simulate } from '../raft/simulation.ts';

const SEEDS = Number(process.env['INVARIANT_SEEDS'] ?? runs(30));
const FIRST_SEED = Number(process.env['INVARIANT_FIRST_SEED'] ?? 1);
/**
 * Some seeds send one entry per message and reorder messages. Then most messages of a window of 64 are
 * rejected and sent again.
 */
const BUDGET = { heartbeatMs: 50, minElectionTimeoutMs: 300, messagesPerEntry: 60, windowMs: 20_000 };

test.each([3, 5])('%i correct nodes with faults violate no invariant', { timeout: 3_600_000 }, (size) => {
  const heard = new Map<ObservationType, number>();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
    const invariants = new Invariants(voters(size), BUDGET);
    const observer: Observer = (observation, nowMs) => {
      heard.set(observation.type, (heard.get(observation.type) ?? 0) + 1);
      invariants.observe(observation, nowMs);
    };
    simulate(seed, size, { observer });
    expect(invariants.committed).toBeGreaterThan(9);
  }
  // Without observations, no invariant would ever be violated.
  for (const type of ['started', 'ended', 'persist', 'durable', 'sent', 'applied', 'turned'] as const) {
    expect(heard.get(type)).toBeGreaterThan(SEEDS);
  }
});

/** The limit is several times the normal cost, so that only a much slower invariant exceeds it. */
testOverTrials('checking all invariants takes a few microseconds per observation', {}, (bound) => {
  let observations = 0;
  let spentMicros = 0;
  for (let seed = 1; seed <= 20; seed += 1) {
    const history = historyOf(seed, 3);
    const invariants = new Invariants(voters(3), BUDGET);
    const before = process.cpuUsage();
    for (const { observation, nowMs } of history) invariants.observe(observation, nowMs);
    spentMicros += process.cpuUsage(before).user;
    observations += history.length;
  }
  const nsEach = (spentMicros * 1_000) / observations;
  report(`all invariants: ${nsEach.toFixed(0)} ns an observation, over ${observations} of them`);
  expect(observations).toBeGreaterThan(10_000);
  bound(() => expect(nsEach).toBeLessThan(10_000));
});

function historyOf(seed: number, size: number): { observation: Observation; nowMs: number }[] {
  const history: { observation: Observation; nowMs: number }[] = [];
  simulate(seed, size, { observer: (observation, nowMs) => history.push({ observation, nowMs }) });
  return history;
}

function voters(size: number): readonly MemberId[] {
  return Array.from({ length: size }, (_, at) => nodeId(`n${at + 1}`));
}
