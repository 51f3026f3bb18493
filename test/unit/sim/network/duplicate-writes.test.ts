import { describe, expect, it } from 'vitest';

import {
  decodeClientFrame,
  encodeClientMessages,
  encodeServerMessages,
} from '../../../../src/wire/messages/client-codec.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { Kernel } from '../../../simulator/kernel/kernel.ts';
import { WriteDuplicator } from '../../../simulator/network/duplicate-writes.ts';
import { SimulatedSocket } from '../../../simulator/network/simulated-socket.ts';
import { ClientHost } from '../../../simulator/workload/recording/simulated-client.ts';

const NOWHERE = { transmit: () => {}, runLater: () => {}, removeSocket: () => {} };
const LIMITS = { maxFrameBytes: 1 << 20 };

function write(id: number, session: bigint): ClientMessage {
  return { type: 'write', id, timeoutMs: 1_000, session, sequence: 7, operation: Uint8Array.of(1, 2, 3) };
}

function responseTo(id: number): Uint8Array {
  return encodeServerMessages([
    { type: 'writeResponse', id, term: 1, response: { type: 'sessionClose', revision: 1, closed: true } },
  ]);
}

function socket(): SimulatedSocket {
  return new SimulatedSocket(new ClientHost('c1', new Kernel()), NOWHERE);
}

describe('late copies of messages', () => {
  it('are created once for each acknowledged write in a session, with a different request id', () => {
    const copies = new WriteDuplicator();
    const by = socket();
    copies.onRequest(by, encodeClientMessages([write(1, 5n), write(2, 5n)]));
    const [copy, ...others] = copies.duplicateAnsweredWrites(by, responseTo(2));
    expect(others).toEqual([]);
    const decoded = decodeClientFrame(copy ?? new Uint8Array(0), LIMITS);
    expect(decoded).toMatchObject({
      ok: true,
      value: [{ type: 'write', id: 2 + 2 ** 31, session: 5n, sequence: 7 }],
    });
    expect(copies.duplicateAnsweredWrites(by, responseTo(2))).toEqual([]);
  });

  it('are never created for writes without a session, or for requests of another connection', () => {
    const copies = new WriteDuplicator();
    const by = socket();
    copies.onRequest(by, encodeClientMessages([write(1, 0n), write(2, 5n)]));
    expect(copies.duplicateAnsweredWrites(by, responseTo(1))).toEqual([]);
    expect(copies.duplicateAnsweredWrites(socket(), responseTo(2))).toEqual([]);
  });
});
