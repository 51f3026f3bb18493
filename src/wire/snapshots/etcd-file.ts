/** Recognizes a snapshot of etcd, which users mistake for a backup of Quorate. */
import { QuorateError } from '../errors.ts';

/** The number at offset 16 of a file of bbolt, little-endian. */
export const BOLT_MAGIC = 0xed_0c_da_ed;
const MAGIC_OFFSET = 16;
export const ETCD_HEAD_BYTES: number = MAGIC_OFFSET + 4;

/** Throws FORMAT_UNSUPPORTED if `head` is the beginning of a snapshot of etcd. */
export function rejectEtcdSnapshot(head: Uint8Array, name: string): void {
  if (head.length < ETCD_HEAD_BYTES) return;
  if (new DataView(head.buffer, head.byteOffset).getUint32(MAGIC_OFFSET, true) !== BOLT_MAGIC) return;
  const hint = 'start an empty cluster, and run quorate import etcd --from-snapshot FILE';
  throw new QuorateError('FORMAT_UNSUPPORTED', `${name} is a snapshot of etcd, not of Quorate`, {
    details: { hint },
  });
}
