/** Reads the certificates from a directory created by `quorate certs`. Works only in Node.js. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

import { decodePemFile } from '../wire/bytes/text-file.ts';
import { TLS_FILES } from '../wire/defaults.ts';
import { invalidArgumentError, QuorateError } from '../wire/errors.ts';
import { errorCodeOf, messageOf } from '../wire/thrown.ts';
import type { TlsOptions } from './arguments/options.ts';

/**
 * Reads the CA, the client certificate and its key from a directory; throws INVALID_ARGUMENT if it cannot.
 * The client certificate and key may both be absent, because a client with an access token needs neither.
 */
export function readTlsDirectory(dir: string): TlsOptions {
  const ca = readOptionalFile(dir, TLS_FILES.ca);
  const cert = readOptionalFile(dir, TLS_FILES.cert);
  const key = readOptionalFile(dir, TLS_FILES.key);
  if (ca !== undefined && (cert === undefined) === (key === undefined)) return { ca, cert, key };
  const message = existsSync(dir)
    ? `${dir} contains no TLS certificates`
    : `certificate directory not found: ${dir}`;
  const hint = `it must contain ${TLS_FILES.ca}, and both or neither of ${TLS_FILES.cert}, ${TLS_FILES.key}; see quorate certs`;
  throw invalidArgumentError(message, hint);
}

function readOptionalFile(dir: string, name: string): string | undefined {
  try {
    return decodePemFile(readFileSync(path.join(dir, name)));
  } catch (cause) {
    if (errorCodeOf(cause) === 'ENOENT') return undefined;
    const why = messageOf(cause);
    throw new QuorateError('INVALID_ARGUMENT', `failed to read TLS certificates: ${why}`, { cause });
  }
}
