import { describe, expect, it } from 'vitest';

import {
  MAX_CLIENT_FRAME_ELEMENTS,
  MAX_SERVER_FRAME_BYTES,
  maxClientFrameBytes,
  maxPeerFrameBytes,
} from '../../../src/wire/defaults.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import { encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import {
  decodeClientFrame,
  decodeServerFrame,
  encodeClientMessages,
  encodeServerMessages,
} from '../../../src/wire/messages/client-codec.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import { userPrincipal } from '../../../src/wire/names/principals.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { negotiateVersion } from '../../../src/wire/versions.ts';
import { CLIENT_MESSAGES, RAFT_MESSAGES } from './samples.ts';

const MIB = 1024 * 1024;
const key = new Uint8Array(4_096).fill(0x6b);

/** Returns the largest put under these limits, whose operation has the maximum size of a request. */
function largestPut(maxRequestBytes: number): Uint8Array {
  const value = new Uint8Array(maxRequestBytes - key.length - 64);
  return encodeOperation({ type: 'put', key, value, conditions: [], returnPrevious: true });
}

describe.each([
  ['the defaults', DEFAULT_LIMITS.maxRequestBytes],
  ['the largest settings', 16 * MIB],
  ['the smallest settings', 8 * 1024],
])('with %s, the largest request', (_, maxRequestBytes) => {
  const operation = largestPut(maxRequestBytes);

  it('can be sent from its client to a node', () => {
    const frame = encodeClientMessages([{ ...CLIENT_MESSAGES.write, operation }]);
    expect(decodeClientFrame(frame, { maxFrameBytes: maxClientFrameBytes(maxRequestBytes) }).ok).toBe(true);
  });

  it('can be forwarded from a follower to the leader, and replicated from there in one entry', () => {
    const limits = { maxFrameBytes: maxPeerFrameBytes(maxRequestBytes) };
    const principal = userPrincipal('\u{1f512}'.repeat(64));
    const request = {
      session: -(2n ** 63n),
      sequence: Number.MAX_SAFE_INTEGER,
      principal,
      credential: '',
      operation,
    };
    const forward = encodePeerMessages([{ type: 'forward', batch: 1, maxDelayMs: 0, requests: [request] }]);
    expect(decodePeerFrame(forward, limits).ok).toBe(true);
    const data = encodeEnvelope(2 ** 50, [request]);
    const entry = { kind: 'command', index: 13, term: 3, data } as const;
    const message = { ...RAFT_MESSAGES.append, entries: [entry] };
    expect(decodePeerFrame(encodePeerMessages([{ type: 'raft', message }]), limits).ok).toBe(true);
  });
});

describe('the frame size limits', () => {
  const limits = { maxFrameBytes: maxClientFrameBytes(DEFAULT_LIMITS.maxRequestBytes) };

  it('allow a client to send the maximum number of concurrent small writes in one frame', () => {
    const operation = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });
    const writes = Array.from({ length: DEFAULT_LIMITS.maxInFlightPerConnection }, (_, id) => ({
      ...CLIENT_MESSAGES.write,
      id: id + 1,
      operation,
    }));
    expect(decodeClientFrame(encodeClientMessages(writes), limits).ok).toBe(true);
  });

  it('allow a client to send ten reads of 10,000 keys each in one frame', () => {
    const keys = Array.from({ length: 10_000 }, () => Uint8Array.of(1));
    const read = { ...CLIENT_MESSAGES.read, query: { type: 'get', keys } } as const;
    const reads = Array.from({ length: 10 }, () => read);
    expect(reads.length * keys.length).toBeLessThan(MAX_CLIENT_FRAME_ELEMENTS);
    expect(decodeClientFrame(encodeClientMessages(reads), limits).ok).toBe(true);
  });

  it('allow a node to send a page with two values of 8 MiB in one frame', () => {
    const record = { key, createRevision: 2, modRevision: 3, version: 1, lease: 0n };
    const records = Array.from({ length: 2 }, () => ({ ...record, value: new Uint8Array(8 * MIB) }));
    const frame = encodeServerMessages([
      {
        type: 'readResponse',
        id: 1,
        term: 1,
        revision: 3,
        level: 'linearizable',
        ageMs: 0,
        result: { type: 'scan', records, count: 2, more: true },
      },
    ]);
    expect(decodeServerFrame(frame, { maxFrameBytes: MAX_SERVER_FRAME_BYTES }).ok).toBe(true);
  });
});

describe('protocol versions', () => {
  it.each([
    [{ min: 1, max: 1 }, { min: 1, max: 1 }, 1],
    [{ min: 1, max: 3 }, { min: 2, max: 5 }, 3],
    [{ min: 2, max: 5 }, { min: 1, max: 3 }, 3],
    [{ min: 1, max: 1 }, { min: 2, max: 2 }, null],
    [{ min: 3, max: 4 }, { min: 1, max: 2 }, null],
    [{ min: 1, max: 4 }, { min: 3, max: 2 }, null],
  ])('%j and %j agree on %s', (own, other, agreed) => {
    expect(negotiateVersion(own, other)).toBe(agreed);
  });
});

describe('the range of a prefix', () => {
  it.each([
    ['6162', '6163'],
    ['61ff', '62'],
    ['00', '01'],
    ['fe', 'ff'],
    ['ffff', ''],
    ['', ''],
  ])('%s ends before %s', (prefix, end) => {
    const range = prefixRange(Buffer.from(prefix, 'hex'));
    expect(Buffer.from(range.start).toString('hex')).toBe(prefix);
    expect(Buffer.from(range.end ?? [0]).toString('hex')).toBe(end);
  });
});
