import { describe, expect, it } from 'vitest';

import type { EncodedRequest } from '../../../src/wire/log/envelope.ts';
import {
  decodeEnvelope,
  encodeEnvelope,
  maxEncodedRequestBytes,
  peekClusterTime,
} from '../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { OPERATIONS } from './samples.ts';

const request: EncodedRequest = {
  session: 3n,
  sequence: 4,
  principal: 'user:ann',
  credential: '',
  operation: encodeOperation(OPERATIONS.put),
};

const sound = encodeEnvelope(1_000, [request, { ...request, principal: 'node' }]);

/** The position of the first request, after the header and two principals. */
const START = 18 + 4 + 8 + 4 + 4;

function changed(at: number, byte: number): Uint8Array {
  return Uint8Array.from(sound).fill(byte, at, at + 1);
}

describe('an envelope', () => {
  it('keeps no more memory than the cache of log entries counts for it', () => {
    expect(sound.buffer.byteLength).toBe(sound.length);
  });

  it('without requests consists only of its header, which contains the cluster time', () => {
    const empty = encodeEnvelope(7, []);
    expect(empty.length).toBe(18);
    expect(decodeEnvelope(empty)).toEqual({ rules: '0.3', clusterTimeMs: 7, requests: [] });
  });

  it('contains an operation exactly as its client encoded it', () => {
    expect(Buffer.from(sound).includes(Buffer.from(request.operation))).toBe(true);
    expect(encodeEnvelope(1, [request]).length - encodeEnvelope(1, []).length).toBe(
      maxEncodedRequestBytes(request),
    );
  });

  it('contains the name of a principal once, however many requests it has', () => {
    const other = { ...request, principal: 'user:ci' as const };
    const requests = [request, other, request, other];
    const data = encodeEnvelope(1, requests);
    expect(decodeEnvelope(data).requests.map(({ principal }) => principal)).toEqual(
      requests.map(({ principal }) => principal),
    );
    expect(Buffer.from(data).toString('latin1').split('user:ci')).toHaveLength(2);
    expect(data.length - encodeEnvelope(1, [request, other]).length).toBe(
      2 * (24 + request.operation.length),
    );
  });

  it('contains the weight of each principal', () => {
    const weights = new Map([['user:ann' as const, 700]]);
    const data = encodeEnvelope(1, [request, { ...request, principal: 'user:ci' }], weights);
    expect(decodeEnvelope(data).requests.map(({ weight }) => weight)).toEqual([700, 1]);
  });

  it('can be read at its position in a larger buffer', () => {
    const around = Buffer.concat([Buffer.alloc(5, 0xff), sound, Buffer.alloc(5, 0xff)]);
    const inside = around.subarray(5, 5 + sound.length);
    expect(peekClusterTime(inside)).toBe(1_000);
    expect(decodeEnvelope(inside)).toEqual(decodeEnvelope(sound));
  });

  it('returns its requests as views, so that nothing is copied when they are applied', () => {
    const [first] = decodeEnvelope(sound).requests;
    if (first?.operation.type !== 'put' || first.operation.value === 'keep') throw new Error('not a put');
    expect(first.operation.value.buffer).toBe(sound.buffer);
  });

  it.each([
    ['another format', changed(0, 9), 'envelope format 9'],
    ['another kind', changed(1, 9), 'envelope kind 9'],
    ['a stamp beyond 2^53', changed(2, 0xff), 'integer overflow at offset 2 in request batch'],
    ['a principal of no kind', changed(22, 9), 'invalid principal 0 in request batch'],
    [
      'a request of a principal that it does not name',
      changed(START + 19, 2),
      'batched request 0 has no principal',
    ],
    [
      'a sequence beyond 2^53',
      changed(START + 8, 0xff),
      `integer overflow at offset ${START + 8} in request batch`,
    ],
    ['too few requests for its length', changed(13, 1), 'unexpected bytes after the last batched request'],
    [
      'an operation of another format',
      changed(START + 24, 9),
      'batched request 0: unknown operation format 9',
    ],
    ['less than a header', sound.subarray(0, 17), 'header is truncated (17 bytes)'],
    ['a request that is cut', sound.subarray(0, sound.length - 1), 'truncated'],
  ])('with %s is rejected with an exception', (_, data, message) => {
    expect(() => decodeEnvelope(data)).toThrow(message);
  });

  it('that is truncated anywhere causes an exception, and never returns only a part of its requests', () => {
    for (let length = 0; length < sound.length; length += 1) {
      expect(() => decodeEnvelope(sound.subarray(0, length))).toThrow();
    }
  });
});
