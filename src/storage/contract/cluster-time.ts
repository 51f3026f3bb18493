/** Reads the cluster time: the timestamp that the leader puts in each command's header (wire/log/envelope.ts). */
import { ENVELOPE_FORMAT } from '../../wire/log/envelope.ts';
import { getUint53, UINT53_BYTES } from '../../wire/bytes/uint53.ts';

const TIME_AT = 2;

/** Returns the leader's timestamp from an encoded command, without decoding the rest; 0 if the header is invalid. */
export function clusterTimeOf(data: Uint8Array): number {
  if (data.length < TIME_AT + UINT53_BYTES || data[0] !== ENVELOPE_FORMAT) return 0;
  return Math.max(0, getUint53(new DataView(data.buffer, data.byteOffset, data.byteLength), TIME_AT));
}
