/**
 * etcdctl 3.4 sends a whole URL as `:authority` in its commands for single nodes (`endpoint status`, `move-leader`).
 * HTTP/2 in Node.js refuses the slashes, and has no option to accept them. So they are replaced by hyphens before it
 * reads them. In the Huffman code of HPACK (RFC 7541, appendix B) both characters have six bits, so no length changes.
 * A client sends the text only in its first call, and refers to it by an index from then on.
 */

/** Begins a literal field with the name `:authority` that is added to the table (RFC 7541, section 6.2.1). */
const AUTHORITY_FIELD = 0x41;
/** Set in the length of a text that is in the Huffman code. */
const HUFFMAN = 0x80;
/** `http:` and `https:`, `//` and `--` in the Huffman code. */
const SCHEMES = ['10011101001010011010111011100', '1001110100101001101011010001011100'];
const SLASHES = '011000011000';
const HYPHENS = '010110010110';
/** Enough for `https://`. */
const PREFIX_BYTES = 6;

/** Changes the payload of a HEADERS frame in place, if its authority begins with `http://` or `https://`. */
export function hideSlashes(headers: Buffer): void {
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

/** Returns the host and port of an authority, without the scheme that `hideSlashes` has left in it. */
export function withoutScheme(authority: string): string {
  return authority.replace(/^https?:--/u, '');
}
