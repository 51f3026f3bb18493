import { describe, expect, it } from 'vitest';

import type { TimedCall } from '../../../simulator/linearizability/index.ts';
import {
  counterModel,
  registerModel,
  searchLinearization,
} from '../../../simulator/linearizability/index.ts';
import type { CounterInput } from '../../../simulator/linearizability/models/counter.ts';
import type { RegisterInput, RegisterOutput } from '../../../simulator/linearizability/models/register.ts';
import type { VisitedCache } from '../../../simulator/linearizability/visited.ts';

type RegisterCall = TimedCall<RegisterInput, RegisterOutput>;

function call(callMs: number, returnMs: number, input: RegisterInput, output: RegisterOutput): RegisterCall {
  return { callMs, returnMs, input, response: { output } };
}
const write = (callMs: number, returnMs: number, value: string): RegisterCall =>
  call(callMs, returnMs, { type: 'write', value }, null);
const read = (callMs: number, returnMs: number, value: string): RegisterCall =>
  call(callMs, returnMs, { type: 'read' }, value);
const swap = (done: boolean): RegisterCall =>
  call(3, 4, { type: 'compareAndSet', expected: '1', value: '2' }, done);
const add = (callMs: number, output: bigint): TimedCall<CounterInput, bigint> => ({
  callMs,
  returnMs: callMs + 10,
  input: { type: 'add', by: 1n },
  response: { output },
});
/** A cache that claims to contain every state, so that all histories go to the exact search. */
const refutesAll = { toggle: (): void => undefined, add: (): boolean => false };
const verdict = (calls: readonly RegisterCall[]): string =>
  searchLinearization(registerModel('0'), calls, { steps: 10_000 }).type;

describe('the search for a linearization', () => {
  it('treats a call that begins exactly when another returns as concurrent with it', () => {
    expect(verdict([write(0, 5, '1'), read(5, 6, '0')])).toBe('legal');
    expect(verdict([write(0, 5, '1'), read(5.001, 6, '0')])).toBe('illegal');
  });

  it('accepts calls that begin and return at the same moment', () => {
    expect(verdict([write(5, 5, '1'), read(5, 5, '0'), read(5, 5, '1')])).toBe('legal');
  });

  it('backtracks when the first order that it tries does not explain the reads', () => {
    // The search tries 1 before 2 because of the order of return, but only 2 before 1 explains the reads.
    expect(verdict([write(0, 5, '1'), write(0, 6, '2'), read(2, 4, '2'), read(7, 8, '1')])).toBe('legal');
  });

  it('lets a compare-and-set succeed only if the value is the expected one', () => {
    expect(verdict([write(0, 1, '1'), swap(true), read(5, 6, '2')])).toBe('legal');
    expect(verdict([write(0, 1, '1'), swap(false), read(5, 6, '1')])).toBe('illegal');
  });

  it('accepts increments of a counter only if their results add up', () => {
    expect(searchLinearization(counterModel, [add(0, 2n), add(1, 1n)], { steps: 100 }).type).toBe('legal');
    expect(searchLinearization(counterModel, [add(0, 1n), add(1, 1n)], { steps: 100 }).type).toBe('illegal');
  });

  it('repeats a failed search with exact sets, so that a hash collision cannot reject a valid history', () => {
    const calls = [write(0, 1, '1'), read(2, 3, '1')];
    const options = { hashed: (): VisitedCache => refutesAll };
    expect(searchLinearization(registerModel('0'), calls, { steps: 100 }, options).type).toBe('legal');
  });

  it('lets a call without a response take effect at any time after it began, or never', () => {
    const lost: RegisterCall = { ...write(0, Infinity, '1'), response: null };
    expect(verdict([lost, read(1, 2, '0'), read(3, 4, '0')])).toBe('legal');
    expect(verdict([lost, read(1, 2, '0'), read(3, 4, '1')])).toBe('legal');
    expect(verdict([lost, read(1, 2, '1'), read(3, 4, '0')])).toBe('illegal');
  });

  it('distinguishes equal states that were reached with different pending calls', () => {
    const lost = (value: string): RegisterCall => ({ ...write(0, Infinity, value), response: null });
    const rejected = call(1, 2, { type: 'compareAndSet', expected: '0', value: '9' }, false);
    // Either of the unanswered writes explains the rejection, and only the other one is then left for the
    // read.
    const calls = [lost('1'), lost('2'), rejected, write(3, 4, '3'), read(5, 6, '1')];
    for (const options of [{}, { hashed: (): VisitedCache => refutesAll }]) {
      expect(searchLinearization(registerModel('0'), calls, { steps: 100 }, options).type).toBe('legal');
    }
  });

  it('visits each combination of calls and state once, so ten concurrent calls take far fewer than 10! steps', () => {
    const calls = [...Array.from({ length: 10 }, () => write(0, 5, '1')), read(6, 7, '2')];
    // Each subset with each remaining call, and the return from each subset, for both searches.
    const steps = 2 * (10 * 2 ** 9 + 2 ** 10) + 100;
    expect(searchLinearization(registerModel('0'), calls, { steps }).type).toBe('illegal');
  });

  it('takes one step per call if it is given the correct order as a hint', () => {
    const calls = Array.from({ length: 100 }, (_, place) => write(0, 200, String(place)));
    const reads = calls.map((_, place) => read(place, 200, String(place)));
    const options = { hint: (at: number): number => 2 * (at % 100) + Math.trunc(at / 100) };
    expect(searchLinearization(registerModel('0'), [...calls, ...reads], { steps: 200 }, options).type).toBe(
      'legal',
    );
  });
});
