/**
 * Encodes watch events separately from their message, so that all watchers of a key can share the encoded
 * bytes.
 */
import type { Bytes, KvRecord, Revision } from '../../kv/contract/operation-and-query-types.ts';
import type { DecodeResult, FrameLimits } from '../frames/decoding.ts';
import { packFrame, unpackFrame } from '../frames/frame.ts';
import { bytes, nullable, type Shape, unionByTypeShape } from '../frames/shape.ts';
import { count, kvRecord } from './shared-shapes.ts';

/**
 * One change that a watch reports. `previous` is the record before the change; null if the key did not exist,
 * the client did not ask for it, or history no longer has it.
 */
export type WireWatchEvent =
  | { readonly type: 'put'; readonly record: KvRecord; readonly previous: KvRecord | null }
  | {
      readonly type: 'delete';
      readonly key: Bytes;
      readonly revision: Revision;
      readonly previous: KvRecord | null;
    };

const event: Shape<WireWatchEvent> = unionByTypeShape<WireWatchEvent>({
  put: { tag: 1, fields: { record: kvRecord, previous: nullable(kvRecord) } },
  delete: { tag: 2, fields: { key: bytes, revision: count, previous: nullable(kvRecord) } },
});

export function encodeWatchEvents(events: readonly WireWatchEvent[]): Bytes {
  return packFrame(events, event);
}

/**
 * Decodes the events of a watch message. On failure, returns the reason; the connection must then be closed.
 */
export function decodeWatchEvents(encoded: Bytes, limits: FrameLimits): DecodeResult<WireWatchEvent[]> {
  return unpackFrame(encoded, event, limits);
}
