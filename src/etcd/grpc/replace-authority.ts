/**
 * Replaces the `:authority` of a call before Node.js parses it. gRPC servers ignore this header, so clients
 * send anything: etcdctl 3.4 a URL, and etcd's Go client 3.5.0 `#initially=[a;b]`. Node.js resets such calls,
 * and has no option to accept them.
 *
 * The replacement is one character long. HPACK (RFC 7541) numbers the entries of its table from the newest,
 * and evicts the oldest when their size exceeds a limit. With a shorter entry, the server's table still has
 * all entries of the client's table under the same numbers. So nothing has to be decompressed. An empty value
 * grows by one byte: if the client then fills its table to the last byte and uses the oldest entry, the
 * connection closes with an error.
 */

/** Constants of a HEADERS frame (RFC 9113, section 6.2). */
export const FRAME_HEADER_BYTES = 9;
const PADDED = 0x08;
const PRIORITY = 0x20;
const PRIORITY_BYTES = 5;

/** The number of `:authority` in HPACK's static table. */
const AUTHORITY_INDEX = 1;
/** The name as an HPACK string, with its length: plain and in Huffman code. */
const AUTHORITY_NAMES = [Buffer.from('\n:authority'), Buffer.from('88b83b5339ec327d7f', 'hex')];
const REPLACEMENT = Buffer.from('\u0001-');

/**
 * Returns a HEADERS frame with the value of `:authority` replaced; `frame` itself if that contains no such
 * value.
 */
export function replaceAuthority(frame: Buffer): Buffer {
  const flags = frame.readUInt8(4);
  const start = FRAME_HEADER_BYTES + (flags & PADDED ? 1 : 0) + (flags & PRIORITY ? PRIORITY_BYTES : 0);
  const end = frame.length - (flags & PADDED ? (frame[FRAME_HEADER_BYTES] ?? 0) : 0);
  const value = findAuthority(frame, start, end);
  if (value === null) return frame;
  const changed = Buffer.concat([frame.subarray(0, value.start), REPLACEMENT, frame.subarray(value.end)]);
  changed.writeUIntBE(changed.length - FRAME_HEADER_BYTES, 0, 3);
  return changed;
}

/**
 * Returns the position of the literal value of `:authority` among the header fields (RFC 7541, section 6).
 */
function findAuthority(
  frame: Buffer,
  start: number,
  end: number,
): { readonly start: number; readonly end: number } | null {
  let at = start;
  const readInteger = (prefixBits: number): number => {
    const max = 2 ** prefixBits - 1;
    let value = (frame[at] ?? 0) & max;
    at += 1;
    for (let scale = 1, hasMore = value === max; hasMore; scale *= 128) {
      const byte = frame[at] ?? 0;
      at += 1;
      value += (byte & 0x7f) * scale;
      hasMore = byte >= 0x80;
    }
    return value;
  };
  const skipString = (): void => {
    const length = readInteger(7);
    at += length;
  };
  const hasField = (): boolean => at < end;
  while (hasField()) {
    const first = frame.readUInt8(at);
    // An indexed field and a change of the table's size have no strings.
    if (first >= 0x80 || (first & 0xe0) === 0x20) {
      readInteger(first >= 0x80 ? 7 : 5);
      continue;
    }
    const index = readInteger(first >= 0x40 ? 6 : 4);
    const nameAt = at;
    if (index === 0) skipString();
    const valueAt = at;
    skipString();
    const isAuthority =
      index === 0
        ? AUTHORITY_NAMES.some((name) => name.equals(frame.subarray(nameAt, valueAt)))
        : index === AUTHORITY_INDEX;
    if (isAuthority && at <= end) return { start: valueAt, end: at };
  }
  return null;
}
