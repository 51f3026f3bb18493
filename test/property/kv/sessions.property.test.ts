import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { CommittedRequest } from '../../../src/kv/contract/request.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { createStateMachine, type StateLimits } from '../../../src/kv/index.ts';
import { responseBytes } from '../../../src/ops/response-size.ts';
import type { ResponseToStore } from '../../simulator/model/operation-model.ts';
import type { ModelSession, ModelState } from '../../simulator/model/state.ts';
import { runs } from '../../support/runs.ts';
import { Reference } from './reference.ts';
import { anyEntry, requestOf } from './session-steps.ts';

const LIMITS: StateLimits = {
  ...STATE_LIMITS,
  maxSessions: 3,
  maxUnacknowledged: 4,
  maxSessionBytes: 1_100,
  maxAllBytes: 12_000,
};

/** What a stored response costs in addition to its size. */
const CHARGE_BYTES = 256;

function bytesOf(sessions: readonly ModelSession[]): number {
  const responses = sessions.flatMap((session) => session.responses);
  return responses.reduce((sum, { response }) => sum + CHARGE_BYTES + responseBytes(response), 0);
}

/**
 * Beside its oldest request, a session takes one only if a small response would leave free what its principal
 * has.
 */
function hasRoom({ session, sequence, purpose }: ResponseToStore, state: ModelState): boolean {
  const { maxSessions, maxUnacknowledged, maxSessionBytes, maxAllBytes } = LIMITS;
  if (sequence > session.acknowledgedThrough + maxUnacknowledged) return false;
  if (sequence === session.acknowledgedThrough + 1) return true;
  if (purpose === 'write' && bytesOf([session]) >= maxSessionBytes) return false;
  const all = state.sessions.values();
  const ownBytes = bytesOf(all.filter(({ principal }) => principal === session.principal));
  const smallBytes = maxAllBytes / 2 / maxSessions;
  return ownBytes + smallBytes <= maxAllBytes / 2 - bytesOf(all) - smallBytes;
}

test('sessions give the same responses and digest as the reference model', async () => {
  await fc.assert(
    // Several steps between two comparisons of digests, because records that exist only in between are never
    // hashed.
    fc.property(
      fc.array(anyEntry, { maxLength: 30 }),
      fc.integer({ min: 1, max: 5 }),
      (entries, lookEvery) => {
        const machine = createStateMachine(LIMITS);
        const model = new Reference({ maxSessions: LIMITS.maxSessions, canStoreResponse: hasRoom });
        const opened: bigint[] = [];
        let timeMs = 0;
        for (const [i, { passedMs, steps }] of entries.entries()) {
          timeMs += passedMs;
          const requests = steps.map((step) => requestOf(step, opened));
          const responses = machine.apply(i + 1, timeMs, requests, 1);
          expect(responses).toEqual(model.applyRequests(timeMs, requests, 1));
          for (const response of responses) {
            if (response.type === 'sessionOpen') opened.push(response.session);
          }
          expect(machine.sessionCount).toBe(model.state.sessions.size);
          if (i % lookEvery === 0) expect(machine.digest()).toBe(model.digest());
          const due = model.state.sessions
            .values()
            .filter(({ deadlineMs }) => deadlineMs <= timeMs)
            .map(({ id }) => id);
          expect(new Set(machine.sessionsDue(timeMs, 99))).toEqual(new Set(due));
        }
      },
    ),
    { numRuns: runs(300) },
  );
});

/**
 * Compares a client's requests, sent once and in order, with the same requests repeated, delayed and
 * reordered by a network.
 */
// Guarantees: SAFETY-3, SESSION-1
test('requests that arrive repeatedly, late and out of order have the same effect as each of them once', async () => {
  const writes = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(writes, fc.array(fc.nat(), { maxLength: 60 }), (amounts, again) => {
      const machine = createStateMachine();
      const [session] = machine.apply(1, 0, [
        requestOf({ type: 'open', ttlMs: 100, secret: 0n, principal: 'user:a' }, []),
      ]);
      if (session?.type !== 'sessionOpen') throw new Error('no session');
      const requests = amounts.map((amount, place): CommittedRequest => {
        const key = Uint8Array.of(0x6e);
        const operation = { type: 'increment', key, by: BigInt(amount) } as const;
        const head = { session: session.session, sequence: place + 1, acknowledgedThrough: 0 };
        return { ...head, principal: 'node', operation };
      });
      const arrived = [...again.map((place) => requests[place % requests.length]), ...requests];
      const sound = arrived.filter((request) => request !== undefined);
      const replies = machine.apply(2, 0, sound);
      const responses = new Map(sound.map(({ sequence: number }, place) => [number, replies[place]]));
      for (const [place, { sequence: number }] of sound.entries()) {
        expect(replies[place]).toEqual(responses.get(number));
      }
      expect(machine.revision).toBe(1 + amounts.length);
      const sum = amounts.reduce((total, amount) => total + amount, 0);
      const values = replies.map((response) => (response.type === 'increment' ? response.value : 0n));
      expect(values.toSorted((left, right) => Number(left - right)).at(-1)).toBe(BigInt(sum));
    }),
    { numRuns: runs(200) },
  );
});
