import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { DecodeResult } from '../../../src/wire/frames/decoding.ts';
import {
  decodeClientFrame,
  decodeServerFrame,
  encodeClientMessages,
  encodeServerMessages,
} from '../../../src/wire/messages/client-codec.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import { decodeWatchEvents, encodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import { clientMessage, serverMessage, watchEvent } from '../../support/arbitraries/client-messages.ts';
import { peerMessage } from '../../support/arbitraries/peer-messages.ts';
import { corrupt, corruptions } from '../../support/corruption.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';

const LIMITS = { maxFrameBytes: 1024 * 1024 };

interface Codec<T> {
  readonly message: Arbitrary<T>;
  readonly encode: (messages: readonly T[]) => Uint8Array;
  readonly decode: (frame: Uint8Array) => DecodeResult<T[]>;
}

function codecSuite<T>(title: string, { message, encode, decode }: Codec<T>): void {
  describe(title, () => {
    it('every message is unchanged by encoding and decoding', async () => {
      await fc.assert(
        fc.property(fc.array(message, { maxLength: 6 }), (messages) => {
          expect(plainBytes(decode(encode(messages)))).toEqual({ ok: true, value: messages });
        }),
        { numRuns: runs(1_000) },
      );
    });

    it('a corrupt frame is rejected with a reason, or decodes to messages that are unchanged by encoding and decoding', async () => {
      const frame = fc.array(message, { minLength: 1, maxLength: 4 }).map(encode);
      await fc.assert(
        fc.property(frame, corruptions, (sound, list) => {
          const decoded = decode(corrupt(sound, list));
          if (decoded.ok) expect(plainBytes(decode(encode(decoded.value)))).toEqual(plainBytes(decoded));
          else expect(decoded.reason).not.toBe('');
        }),
        { numRuns: runs(3_000) },
      );
    });

    it('a frame spliced from two frames is rejected, or decodes to messages that are unchanged by encoding and decoding', async () => {
      const frame = fc
        .array(message, { minLength: 1, maxLength: 3 })
        .map((messages) => [...encode(messages)]);
      await fc.assert(
        fc.property(frame, frame, fc.nat(), fc.nat(), (one, other, first, second) => {
          const spliced = [...one.slice(0, first % one.length), ...other.slice(second % other.length)];
          const decoded = decode(Uint8Array.from(spliced));
          if (decoded.ok) expect(plainBytes(decode(encode(decoded.value)))).toEqual(plainBytes(decoded));
        }),
        { numRuns: runs(3_000) },
      );
    });
  });
}

codecSuite('the client protocol, client to node', {
  message: clientMessage,
  encode: encodeClientMessages,
  decode: (frame) => decodeClientFrame(frame, LIMITS),
});

codecSuite('the client protocol, node to client', {
  message: serverMessage,
  encode: encodeServerMessages,
  decode: (frame) => decodeServerFrame(frame, LIMITS),
});

codecSuite('what a watch brings', {
  message: watchEvent,
  encode: encodeWatchEvents,
  decode: (frame) => decodeWatchEvents(frame, LIMITS),
});

codecSuite('the peer protocol', {
  message: peerMessage,
  encode: encodePeerMessages,
  decode: (frame) => decodePeerFrame(frame, LIMITS),
});
