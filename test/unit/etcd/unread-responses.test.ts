import { Writable } from 'node:stream';
import { expect, test, vi } from 'vitest';

import { PROTOBUF_FORMAT } from '../../../src/etcd/grpc/server.ts';
import { NodeLink, PENDING_MESSAGE_OVERHEAD_BYTES } from '../../../src/etcd/link/node-link.ts';
import { HeaderResponse } from '../../../src/etcd/schema/cluster.ts';
import type { LoopEvent } from '../../../src/server/contract/loop-types.ts';
import type { ClientPort } from '../../../src/server/loop/clients/client-port.ts';
import { clientMemory } from '../../support/client-memory.ts';
import { clientPort } from '../../support/client-port.ts';

const MIB = 1024 * 1024;

/** An etcd client of a node in which clients may use this much memory. */
function clientWithin(maxBytes: number): {
  readonly link: NodeLink;
  readonly port: ClientPort;
  /** The number of deliveries that have reached the adapter. */
  readonly deliveries: () => number;
  readonly events: readonly LoopEvent[];
  readonly terminated: () => boolean;
} {
  const events: LoopEvent[] = [];
  const port = clientPort({ post: (event) => events.push(event), memory: clientMemory(maxBytes) });
  let isTerminated = false;
  const link = new NodeLink({
    connect: (adapter) => port.open({ principal: 'address:10.0.0.1', protocol: 'etcd' }, adapter),
    turn: async () => {},
    onTerminate: () => {
      isTerminated = true;
    },
  });
  const sent = vi.spyOn(link, 'deliver');
  return { link, port, deliveries: () => sent.mock.calls.length, events, terminated: () => isTerminated };
}

test('a client is marked as slow while it has too many unread responses, and no longer once it has read them', () => {
  const { link, events } = clientWithin(64 * MIB);
  const taken = link.reserveUnsent(2 * MIB);
  expect(events.at(-1)).toMatchObject({ type: 'clientSlow', isSlow: true });
  taken();
  expect(events.at(-1)).toMatchObject({ type: 'clientSlow', isSlow: false });
});

test('a client whose unread responses use too much memory is disconnected', () => {
  const { link, terminated } = clientWithin(8 * MIB);
  for (let count = 0; count < 8; count += 1) link.reserveUnsent(MIB);
  expect(terminated()).toBe(false);
  link.reserveUnsent(MIB);
  expect(terminated()).toBe(true);
});

test('a client whose incomplete requests use too much memory is disconnected', () => {
  const { link, terminated } = clientWithin(8 * MIB);
  const requests = [link.createBufferMeter(), link.createBufferMeter()];
  for (const received of requests) received(2 * MIB);
  expect(terminated()).toBe(false);
  requests[0]?.(3 * MIB);
  expect(terminated()).toBe(true);
});

test('a message that was held back for a slow client is sent once when the client has caught up', () => {
  const { link, port, deliveries } = clientWithin(64 * MIB);
  const taken = link.reserveUnsent(2 * MIB);
  port.send(1, { type: 'progress', id: 1, revision: 7 });
  port.flush();
  expect(deliveries()).toBe(0);
  taken();
  expect(deliveries()).toBe(1);
});

test('the parts of a long response are written one at a time, and later responses wait behind them', async () => {
  const { link } = clientWithin(64 * MIB);
  const seen: string[] = [];
  const stream = new Writable({
    write(chunk, _encoding, done) {
      seen.push(`${String(chunk)} with ${stream.writableLength} waiting`);
      setImmediate(done);
    },
  });
  const long = link.writeResponseInOrder(stream, [Buffer.from('a'), Buffer.from('b'), Buffer.from('c')]);
  const short = link.writeResponseInOrder(stream, [Buffer.from('d')]);
  expect(link.unsentBytes).toBe(4 * (1 + PENDING_MESSAGE_OVERHEAD_BYTES));
  await Promise.all([long, short]);
  expect(seen).toEqual(['a', 'b', 'c', 'd'].map((each) => `${each} with 1 waiting`));
  expect(link.unsentBytes).toBe(0);
});

test('a response to a stream that has closed is dropped', async () => {
  const { link } = clientWithin(64 * MIB);
  const stream = new Writable({ write: () => {} }).end('never taken');
  await link.writeResponseInOrder(stream, [Buffer.from('late')]);
  expect([stream.errored, link.unsentBytes]).toEqual([null, 0]);
});

test('a small response keeps no more memory than is counted for it', () => {
  const data = PROTOBUF_FORMAT.write(HeaderResponse, { header: { revision: 7 } });
  expect(data.buffer.byteLength).toBeLessThanOrEqual(2 * data.length);
});
