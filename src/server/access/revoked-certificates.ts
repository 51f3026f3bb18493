/** The list of revoked certificates. Each line has a serial number, which a comment may follow. */
import { QuorateError } from '../../wire/errors.ts';

const SERIAL = /^(?:serial=)?((?:[0-9a-f]{2}:?)+)$/iu;

/**
 * Returns the serial numbers in upper-case hex, as Node.js reports them. Throws CONFIG_INVALID for the first line that
 * does not begin with a serial number.
 */
export function parseRevokedSerials(text: string, file: string): ReadonlySet<string> {
  const serials = text.split('\n').flatMap((line, at) => {
    const [first = ''] = line.trim().split(/\s+/u);
    if (first === '' || first.startsWith('#')) return [];
    const digits = SERIAL.exec(first)?.[1]?.replaceAll(':', '').toUpperCase();
    if (digits !== undefined) return [digits];
    throw new QuorateError('CONFIG_INVALID', `${file}:${at + 1} does not begin with a serial number`, {
      details: { hint: 'quorate certs --revoke NAME adds the certificates of a name' },
    });
  });
  return new Set(serials);
}
