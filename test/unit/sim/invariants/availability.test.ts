import { expect, test } from 'vitest';

import { asMemberId } from '../../../../src/wire/names/member-id.ts';
import { Availability } from '../../../simulator/invariants/service/availability.ts';

const A = asMemberId('n1');
const B = asMemberId('n2');
const C = asMemberId('n3');

test('each node of a healthy majority is due for a probe half the time limit after recovery or its last response', () => {
  const service = new Availability(800);
  service.setHealthy([A, B], 1_000);
  expect(service.nodesToProbe(1_399)).toEqual([]);
  expect(service.nodesToProbe(1_400)).toEqual([A, B]);
  service.onServed(A, 1_450);
  expect(service.nodesToProbe(1_500)).toEqual([B]);
  expect(service.nodesToProbe(1_850)).toEqual([A, B]);
});

test('a node of a healthy majority that responds to no probe in time is a violation, even if the others respond', () => {
  const service = new Availability(800);
  service.setHealthy([A, B], 1_000);
  service.onServed(A, 1_500);
  service.check(1_799);
  expect(() => service.check(1_800)).toThrow(
    /a healthy majority serves is broken by n2 .* n1, n2 had no faults, but completed no client's write/,
  );
});

test('the deadline for responses restarts when the healthy majority changes, and does not apply without one', () => {
  const service = new Availability(800);
  service.setHealthy([A, B], 1_000);
  service.setHealthy([B, C], 1_700);
  service.onServed(A, 1_750);
  service.check(2_499);
  expect(() => service.check(2_500)).toThrow(/broken by n2/);
  service.setHealthy([], 2_500);
  service.check(9_000);
  expect(service.nodesToProbe(9_000)).toEqual([]);
});

test('a node that is catching up gets more time, but only while its lag reaches new lows', () => {
  const service = new Availability(800);
  service.setHealthy([A], 1_000);
  service.onLag(A, 500, 1_000);
  service.onLag(A, 300, 1_700);
  service.onLag(A, 400, 2_000);
  service.onLag(A, 300, 2_400);
  service.check(2_499);
  expect(() => service.check(2_500)).toThrow(/a healthy majority serves is broken by n1/);
});

test('a node that catches up too slowly is a violation after four times the time limit', () => {
  const service = new Availability(800);
  service.setHealthy([A], 1_000);
  service.onLag(A, 500, 1_000);
  service.onLag(A, 499, 4_000);
  service.check(4_199);
  expect(() => service.check(4_200)).toThrow(/a healthy majority serves is broken by n1/);
});

test('after the final healing every node is probed, and one that does not respond is a violation', () => {
  const service = new Availability(800);
  service.setHealthy([A, B], 1_000);
  service.beginFinalCheck([A, B, C]);
  expect(service.nodesToProbe(1_000)).toEqual([A, B, C]);
  service.onServed(A, 1_100);
  service.onServed(C, 1_100);
  service.check(9_000);
  expect(() => service.checkFinalProbesServed(1_800)).toThrow(
    /every node serves after healing is broken by n2/,
  );
  service.onServed(B, 1_900);
  service.checkFinalProbesServed(1_900);
  expect(service.nodesToProbe(9_000)).toEqual([]);
});
