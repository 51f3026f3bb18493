/**
 * Decodes a text file that an operator has written. The file is UTF-8, or UTF-16 with a byte order mark, as Windows
 * PowerShell writes it. The result has no byte order mark, and its lines end with `\n`.
 */
export function decodeTextFile(bytes: Buffer): string {
  const isUtf16 = bytes[0] === 0xff && bytes[1] === 0xfe;
  return bytes
    .toString(isUtf16 ? 'utf16le' : 'utf8')
    .replace(/^\uFEFF/u, '')
    .replaceAll(/\r\n?/gu, '\n');
}
