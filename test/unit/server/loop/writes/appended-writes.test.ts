import { describe, expect, it } from 'vitest';

import { RequestQueue } from '../../../../../src/server/loop/requests/request-queue.ts';
import type { ReadRequest, WriteRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { AppendedWrites } from '../../../../../src/server/loop/writes/appended-writes.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { originOf } from '../sender.ts';

function write(id: number): WriteRequest {
  const head = { ...originOf(1), credential: '', id, receivedAt: 0, deadline: 1_000, settled: false };
  return {
    kind: 'write',
    ...head,
    session: 0n,
    sequence: 0,
    operation: new Uint8Array(0),
    mayApply: true,
    maxDelayMs: 0,
  };
}

function read(id: number): ReadRequest {
  const head = { ...originOf(1), credential: '', id, receivedAt: 0, deadline: 1_000, settled: false };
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
function appendedWrites(): { readonly appended: AppendedWrites; readonly told: string[] } {
  const told: string[] = [];
  const appended = new AppendedWrites({
    respond: ({ id }, term, response) => told.push(`${id} answered ${response.revision} in term ${term}`),
    lost: (requests) => told.push(...requests.map(({ id }) => `${id} lost`)),
    missed: ({ id }) => told.push(`${id} missed`),
    missingFromEntry: (requests, by) =>
      told.push(`${requests.map(({ id }) => id).join(' ')} misplaced by ${by}`),
  });
  return { appended, told };
}

/** Applies an entry with this number of writes, whose revisions begin at 2. */
function apply(appended: AppendedWrites, index: number, term: number, writes: number): void {
  appended.beginEntry({ index, term });
  for (let ordinal = 0; ordinal < writes; ordinal += 1) {
    appended.respond(ordinal, { type: 'put', revision: 2 + ordinal, previous: null });
  }
  appended.endEntry();
}

describe('pending writes whose log position is known', () => {
  it('each get their own response when the entry with their index and term is applied', () => {
    const { appended, told } = appendedWrites();
    appended.add(write(1), 1, 5, 1, null);
    appended.add(write(2), 1, 5, 0, null);
    apply(appended, 4, 1, 0);
    apply(appended, 5, 1, 2);
    expect(told).toEqual(['2 answered 2 in term 1', '1 answered 3 in term 1']);
  });

  it('are reported lost only when an entry of another term is applied at their index (Raft §5.4.2, Figure 8)', () => {
    // n1 leads term 1 and has write 1 at index 5. n2 leads term 2, reports that write 2 is at index 5, and
    // fails. Then n1 leads term 3 and commits its own entry 5.
    const { appended, told } = appendedWrites();
    appended.add(write(1), 1, 5, 0, null);
    appended.add(write(2), 2, 5, 0, null);
    expect(told).toEqual([]);
    apply(appended, 5, 1, 2);
    expect(told).toEqual(['1 answered 2 in term 1', '2 lost']);
  });

  it("never get the response of another term's entry at their index", () => {
    const { appended, told } = appendedWrites();
    appended.add(write(1), 2, 5, 0, null);
    apply(appended, 5, 1, 1);
    expect(told).toEqual(['1 lost']);
  });

  it('are reported lost, in order, as soon as an entry of a later term is applied at a lower index', () => {
    const { appended, told } = appendedWrites();
    appended.add(write(1), 1, 7, 0, null);
    appended.add(write(2), 1, 9, 0, null);
    appended.add(write(3), 2, 9, 0, asMemberId('n2'));
    apply(appended, 5, 1, 0);
    expect(told).toEqual([]);
    apply(appended, 6, 2, 0);
    expect(told).toEqual(['1 lost', '2 lost']);
    appended.add(write(4), 1, 8, 0, asMemberId('n2'));
    apply(appended, 9, 2, 1);
    expect(told.slice(2)).toEqual(['4 lost', '3 answered 2 in term 2']);
  });

  it('have an unknown result if their entry was applied before the position was reported', () => {
    const { appended, told } = appendedWrites();
    appended.beginEntry({ index: 5, term: 1 });
    appended.add(write(1), 1, 5, 0, null);
    expect(told).toEqual(['1 missed']);
  });

  it('blame the peer that reported a wrong position, and throw if this node computed the wrong position itself', () => {
    const { appended, told } = appendedWrites();
    appended.add(write(1), 1, 5, 2, asMemberId('n2'));
    appended.add(write(2), 1, 5, 0, null);
    apply(appended, 5, 1, 2);
    expect(told).toEqual(['2 answered 2 in term 1', '1 misplaced by n2']);
    appended.add(write(3), 1, 6, 2, null);
    expect(() => apply(appended, 6, 1, 2)).toThrow('applied entry 6 is missing a locally appended write');
  });

  it('are removed after they time out, even while no entry is applied', () => {
    const { appended, told } = appendedWrites();
    for (let id = 1; id <= 1_000; id += 1) {
      const request = write(id);
      appended.add(request, 1, 5 + (id % 100), Math.floor((id - 1) / 100), null);
      request.settled = id % 100 !== 0;
    }
    apply(appended, 5, 1, 10);
    expect(told.filter((line) => line.includes('00 answered'))).toHaveLength(10);
    expect(appended.takeAll().length).toBeLessThan(100);
  });
});

describe('a waiting list', () => {
  it('does not grow with requests that were settled while they waited', () => {
    const list = new RequestQueue<ReadRequest>();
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
