import { describe, expect, it } from 'vitest';
import { asMemberId } from '../../../src/wire/names/member-id.ts';
import { PlacedWrites } from '../../../src/server/writes/placed-writes.ts';
import type { ReadRequest, WriteRequest } from '../../../src/server/contract/requests.ts';
import { WaitingList } from '../../../src/server/contract/waiting-list.ts';
import { from } from './sender.ts';

function write(id: number): WriteRequest {
  const head = { ...from(1), isConfined: false, id, takenAt: 0, deadline: 1_000, settled: false };
  return { kind: 'write', ...head, session: 0n, sequence: 0, operation: new Uint8Array(0), mayApply: true };
}

function read(id: number): ReadRequest {
  const head = { ...from(1), id, takenAt: 0, deadline: 1_000, settled: false };
  return {
    kind: 'read',
    ...head,
    level: 'local',
    minRevision: 9,
    query: { type: 'get', keys: [] },
    bytes: 0,
  };
}

/** Returns the placed writes, and the list of their results. */
function placedWrites(): { readonly placed: PlacedWrites; readonly told: string[] } {
  const told: string[] = [];
  const placed = new PlacedWrites({
    answered: ({ id }, term, reply) => told.push(`${id} answered ${reply.revision} in term ${term}`),
    lost: (requests) => told.push(...requests.map(({ id }) => `${id} lost`)),
    missed: ({ id }) => told.push(`${id} missed`),
    misplaced: (requests, by) => told.push(`${requests.map(({ id }) => id).join(' ')} misplaced by ${by}`),
  });
  return { placed, told };
}

/** Applies an entry with this number of writes, whose revisions begin at 2. */
function apply(placed: PlacedWrites, index: number, term: number, writes: number): void {
  placed.begin({ index, term });
  for (let ordinal = 0; ordinal < writes; ordinal += 1) {
    placed.answer(ordinal, { type: 'put', revision: 2 + ordinal, previous: null });
  }
  placed.applied();
}

describe('pending writes whose log position is known', () => {
  it('each get their own reply when the entry with their index and term is applied', () => {
    const { placed, told } = placedWrites();
    placed.add(write(1), 1, 5, 1, null);
    placed.add(write(2), 1, 5, 0, null);
    apply(placed, 4, 1, 0);
    apply(placed, 5, 1, 2);
    expect(told).toEqual(['2 answered 2 in term 1', '1 answered 3 in term 1']);
  });

  it('are reported lost only when an entry of another term is applied at their index (Raft §5.4.2, Figure 8)', () => {
    // n1 leads term 1 and has write 1 at index 5. n2 leads term 2, reports that write 2 is at index 5, and fails.
    // Then n1 leads term 3 and commits its own entry 5.
    const { placed, told } = placedWrites();
    placed.add(write(1), 1, 5, 0, null);
    placed.add(write(2), 2, 5, 0, null);
    expect(told).toEqual([]);
    apply(placed, 5, 1, 2);
    expect(told).toEqual(['1 answered 2 in term 1', '2 lost']);
  });

  it("never get the reply of another term's entry at their index", () => {
    const { placed, told } = placedWrites();
    placed.add(write(1), 2, 5, 0, null);
    apply(placed, 5, 1, 1);
    expect(told).toEqual(['1 lost']);
  });

  it('are reported lost, in order, as soon as an entry of a later term is applied at a lower index', () => {
    const { placed, told } = placedWrites();
    placed.add(write(1), 1, 7, 0, null);
    placed.add(write(2), 1, 9, 0, null);
    placed.add(write(3), 2, 9, 0, asMemberId('n2'));
    expect([1, 2, 3].map((term) => placed.hasOlderThan(term))).toEqual([false, true, true]);
    apply(placed, 5, 1, 0);
    expect(told).toEqual([]);
    apply(placed, 6, 2, 0);
    expect(told).toEqual(['1 lost', '2 lost']);
    expect([2, 3].map((term) => placed.hasOlderThan(term))).toEqual([false, true]);
    placed.add(write(4), 1, 8, 0, asMemberId('n2'));
    apply(placed, 9, 2, 1);
    expect(told.slice(2)).toEqual(['4 lost', '3 answered 2 in term 2']);
  });

  it('have an unknown result if their entry was applied before the position was reported', () => {
    const { placed, told } = placedWrites();
    placed.begin({ index: 5, term: 1 });
    placed.add(write(1), 1, 5, 0, null);
    expect(told).toEqual(['1 missed']);
  });

  it('blame the peer that reported a wrong position, and throw if this node computed the wrong position itself', () => {
    const { placed, told } = placedWrites();
    placed.add(write(1), 1, 5, 2, asMemberId('n2'));
    placed.add(write(2), 1, 5, 0, null);
    apply(placed, 5, 1, 2);
    expect(told).toEqual(['2 answered 2 in term 1', '1 misplaced by n2']);
    placed.add(write(3), 1, 6, 2, null);
    expect(() => apply(placed, 6, 1, 2)).toThrow('entry 6 lacks a request');
  });

  it('are removed after they time out, even while no entry is applied', () => {
    const { placed, told } = placedWrites();
    for (let id = 1; id <= 1_000; id += 1) {
      const request = write(id);
      placed.add(request, 1, 5 + (id % 100), Math.floor((id - 1) / 100), null);
      request.settled = id % 100 !== 0;
    }
    apply(placed, 5, 1, 10);
    expect(told.filter((line) => line.includes('00 answered'))).toHaveLength(10);
    expect(placed.takeAll().length).toBeLessThan(100);
  });
});

describe('a waiting list', () => {
  it('does not grow with requests that were settled while they waited', () => {
    const list = new WaitingList<ReadRequest>();
    const open = read(0);
    list.push(open);
    for (let id = 1; id <= 10_000; id += 1) {
      const request = read(id);
      list.push(request);
      request.settled = true;
    }
    expect(list.length).toBeLessThan(200);
    expect(list.takeAll()).toEqual([open]);
    expect(list.length).toBe(0);
  });
});
