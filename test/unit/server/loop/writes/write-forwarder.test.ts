import { expect, it, vi } from 'vitest';

import { SequenceMap } from '../../../../../src/base/sequence-map.ts';
import { createStateMachine } from '../../../../../src/kv/index.ts';
import { LeaderView } from '../../../../../src/server/contract/leader-view.ts';
import type { PeerEffects } from '../../../../../src/server/contract/loop-types.ts';
import { toWriteRequest, type WriteRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { WriteForwarder } from '../../../../../src/server/loop/writes/write-forwarder.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../../../src/wire/versions.ts';
import { ALL, put } from '../../../kv/store.ts';
import { originOf } from '../sender.ts';

const MIB = 1024 * 1024;
const MAX_BATCH_BYTES = 64 * 1024;
const N1 = asMemberId('n1');
const N2 = asMemberId('n2');

/** Writes that were sent, as `leader: id id`. */
class ForwardingFixture {
  readonly #sent: string[] = [];
  readonly forwarding: WriteForwarder;

  constructor(firstBatch = 1) {
    const toPeer: PeerEffects['send'] = (leader, { type }) => void this.#sent.push(`${leader}: ${type}`);
    this.forwarding = new WriteForwarder(
      {
        peers: {
          send: toPeer,
          membersChanged: () => {},
          clocks: { boundsAt: () => null },
          members: { level: INITIAL_FEATURE_LEVEL },
        },
      },
      { machine: createStateMachine(), maxEntryBytes: MAX_BATCH_BYTES, weights: new Map() },
      firstBatch,
    );
  }

  write(id: number, operation: Uint8Array, origin = originOf(1)): WriteRequest {
    const head = { type: 'write', id, timeoutMs: 1_000, session: 0n, sequence: 0 } as const;
    const request = toWriteRequest({ ...origin, credential: '' }, { ...head, operation }, 0);
    this.forwarding.push(request);
    return request;
  }

  send(leader: typeof N1): number {
    this.#sent.length = 0;
    this.forwarding.send(leader);
    return this.#sent.length;
  }
}

it('a follower limits its pending forwarded writes, but forwards renewals regardless of the limit', () => {
  const fixture = new ForwardingFixture();
  const large = encodeOperation(put('k', 'v'.repeat(MIB)));
  for (let id = 1; id <= 6; id += 1) fixture.write(id, large);
  expect([fixture.send(N1), fixture.send(N1)]).toEqual([4, 0]);
  const renewal = fixture.write(7, encodeOperation({ type: 'leaseRenew', ids: [7n] }));
  expect([renewal.mayApply, fixture.send(N1), renewal.mayApply]).toEqual([false, 1, true]);
  expect(fixture.forwarding.completeBatch(N1, 1)).toHaveLength(1);
  expect([fixture.send(N1), fixture.send(N1)]).toEqual([1, 0]);
});

it('pending writes to the last leader do not delay writes to the next one', () => {
  const fixture = new ForwardingFixture();
  const large = encodeOperation(put('k', 'v'.repeat(MIB)));
  for (let id = 1; id <= 5; id += 1) fixture.write(id, large);
  expect([fixture.send(N1), fixture.send(N1), fixture.send(N2)]).toEqual([4, 0, 1]);
  expect(fixture.forwarding.abandonBatches(N1)).toHaveLength(4);
  expect(fixture.forwarding.inFlightCount).toBe(1);
});

it('forwarding a write does not iterate over all pending writes', () => {
  const fixture = new ForwardingFixture();
  const looks = vi.spyOn(SequenceMap.prototype, 'entries');
  for (let id = 1; id <= 10; id += 1) {
    fixture.write(id, encodeOperation(put('k', 'v')));
    expect(fixture.send(N1)).toBe(1);
  }
  const count = looks.mock.calls.length;
  looks.mockRestore();
  expect(count).toBe(0);
});

it('after the Raft core restarts, responses to writes that the previous core forwarded are ignored', () => {
  const before = new LeaderView(N1, 41);
  const now = new LeaderView(N1, 42);
  const fixture = new ForwardingFixture(now.firstBatch);
  const request = fixture.write(1, encodeOperation(put('k', 'v')));
  fixture.send(N2);
  expect(fixture.forwarding.completeBatch(N2, before.firstBatch)).toBeNull();
  expect(fixture.forwarding.completeBatch(N2, now.firstBatch)).toEqual([request]);
});

it("one principal's pending long writes leave room for the writes of others", () => {
  const fixture = new ForwardingFixture();
  const compare = { target: ALL, operator: '>', operand: { type: 'version', number: 0 } } as const;
  const long = encodeOperation({
    type: 'txn',
    when: [compare],
    do: [{ type: 'get', keys: [new Uint8Array(16_384)] }],
    otherwise: [],
  });
  for (let id = 1; id <= 300; id += 1) fixture.write(id, long);
  expect([fixture.send(N1), fixture.send(N1)]).toEqual([16, 0]);
  fixture.write(301, encodeOperation(put('k', 'v')), { ...originOf(2), principal: 'user:other' });
  fixture.write(302, encodeOperation({ type: 'leaseRenew', ids: [7n] }));
  expect([fixture.send(N1), fixture.send(N2)]).toEqual([2, 16]);
  fixture.forwarding.completeBatch(N1, 1);
  expect(fixture.send(N1)).toBe(16);
});
