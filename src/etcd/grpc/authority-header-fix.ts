/**
 * Works around an invalid header from etcdctl 3.4. In commands for a single node (`endpoint status`, `move-leader`), it
 * sends a whole URL as `:authority`. Node.js rejects the slashes in that URL and has no option to accept them.
 *
 * This file replaces the slashes with hyphens before Node.js parses the header. Both characters take six bits in
 * HPACK's Huffman code (RFC 7541, appendix B), so no length changes. Only the first call on a connection needs the fix,
 * because later calls refer to the header by its index in the HPACK table.
 */

/** The first byte of an HPACK literal `:authority` header with incremental indexing (RFC 7541, section 6.2.1). */
const AUTHORITY_FIELD = 0x41;
/** The bit in the length byte of an HPACK string that marks the string as Huffman-coded. */
const HUFFMAN = 0x80;
/** HPACK Huffman codes: `SCHEMES` has `http:` and `https:`, `SLASHES` is `//`, and `HYPHENS` is `--`. */
const SCHEMES = ['10011101001010011010111011100', '1001110100101001101011010001011100'];
const SLASHES = '011000011000';
const HYPHENS = '010110010110';
/** How many bytes of the header value are examined. They are enough for the Huffman code of `https://`. */
const PREFIX_BYTES = 6;

/**
 * If the `:authority` in a HEADERS frame begins with `http://` or `https://`, replaces the two slashes with hyphens, so
 * that Node.js accepts the header. Modifies `headers` in place.
 */
export function replaceAuthoritySlashes(headers: Buffer): void {
  for (let at = 2; at + PREFIX_BYTES <= headers.length; at += 1) {
    if (headers[at - 2] !== AUTHORITY_FIELD || headers.readUInt8(at - 1) < HUFFMAN) continue;
    const bits = headers
      .readUIntBE(at, PREFIX_BYTES)
      .toString(2)
      .padStart(8 * PREFIX_BYTES, '0');
    const scheme = SCHEMES.find((each) => bits.startsWith(each + SLASHES));
    if (scheme === undefined) continue;
    const changed = scheme + HYPHENS + bits.slice(scheme.length + HYPHENS.length);
    headers.writeUIntBE(Number.parseInt(changed, 2), at, PREFIX_BYTES);
    return;
  }
}

/** Removes the prefix `http:--` or `https:--` that `replaceAuthoritySlashes` leaves in an `:authority` header. */
export function withoutScheme(authority: string): string {
  return authority.replace(/^https?:--/u, '');
}
