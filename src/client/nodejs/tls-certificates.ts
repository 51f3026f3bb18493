/**
 * Reads and checks the certificates of a client, given as PEM text or as a directory from `quorate certs`.
 * Works only in Node.js. No error quotes a value that may be a key.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';

import { findMisleadingPath } from '../../base/misleading-text.ts';
import { errorCodeOf, messageOf } from '../../base/thrown.ts';
import { decodePemFile, isPemText } from '../../input/text-file.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { lenientDecoder } from '../../wire/bytes/text-coders.ts';
import { TLS_FILES } from '../../wire/defaults.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { TlsOptions } from '../arguments/options.ts';

/** Matches a line of a key, whatever has become of its header. */
const BASE64_LINE = /[A-Za-z\d+/]{64}/u;

/** Explains why text cannot be parsed. The first row that matches applies. */
const MISTAKES = [
  { pattern: /^\s*$/u, problem: 'is empty', hint: 'check the variable or file that supplies it' },
  {
    pattern: /-----\\+[rn]/u,
    problem: 'contains a literal \\n in place of each line break',
    hint: "restore the line breaks, for example with replaceAll('\\\\n', '\\n')",
  },
  { pattern: /^LS0tLS1CRUdJTi/u, problem: 'is encoded in base64', hint: 'decode it to get the PEM text' },
  {
    pattern: /-----BEGIN.*-----END/u,
    problem: 'has lost its line breaks',
    hint: 'quote the variable that supplies it',
  },
  { pattern: /ENCRYPTED/u, problem: 'is protected by a password', hint: 'decrypt it with openssl pkey' },
  {
    pattern: /^(?!.*-----).*[./\\].*$/u,
    problem: 'looks like a path',
    hint: 'pass the contents of the file, or set tls to the directory from quorate certs',
  },
] as const;

/** Returns the current certificates. Throws INVALID_ARGUMENT if `tls` is a directory that has none. */
export function readCertificates(tls: string | TlsOptions): TlsOptions {
  if (typeof tls === 'string') return readTlsDirectory(tls);
  return { ca: tls.ca ?? undefined, cert: tls.cert ?? undefined, key: tls.key ?? undefined };
}

/**
 * Returns the certificates in parsed form. Throws INVALID_ARGUMENT, with the option or file and the likely
 * mistake, unless they can be used. Node.js would ignore an invalid CA or a key without a certificate, and
 * fail only in the handshake.
 */
export function parseCertificates(tls: string | TlsOptions): SecureContext {
  const { ca, cert, key } = readCertificates(tls);
  const nameOf = (field: keyof TlsOptions): string =>
    typeof tls === 'string' ? path.join(tls, TLS_FILES[field]) : `tls.${field}`;
  // Node.js also accepts a list of CAs.
  for (const each of ca === undefined ? [] : [ca].flat()) parseCertificate(nameOf('ca'), each);
  if (cert !== undefined || key !== undefined) checkKeyPair({ cert, key }, nameOf);
  try {
    return createSecureContext({ ca, cert, key });
  } catch (error) {
    const hint = 'check that each certificate in the chain is complete, and that the key is strong enough';
    throw invalidArgumentError(`${nameOf('cert')} cannot be used: ${messageOf(error)}`, hint);
  }
}

function checkKeyPair({ cert, key }: TlsOptions, nameOf: (field: keyof TlsOptions) => string): void {
  if (cert === undefined || key === undefined) {
    const missing = nameOf(cert === undefined ? 'cert' : 'key');
    throw invalidArgumentError(`${missing} is missing`, 'a client certificate requires both cert and key');
  }
  const certificate = parseCertificate(nameOf('cert'), cert);
  if (!certificate.checkPrivateKey(parsePem(nameOf('key'), 'private key', key, createPrivateKey))) {
    const hint = "use the key that was issued with it; in a chain, the client's certificate comes first";
    throw invalidArgumentError(`${nameOf('key')} does not match the certificate in ${nameOf('cert')}`, hint);
  }
}

function parseCertificate(name: string, value: unknown): X509Certificate {
  return parsePem(name, 'certificate', value, (text) => new X509Certificate(text));
}

function parsePem<T>(name: string, kind: string, value: unknown, parse: (text: string) => T): T {
  if (typeof value !== 'string' && !isBytes(value)) {
    throw invalidArgumentError(`${name} must be a string with a ${kind} in PEM format`);
  }
  const text = typeof value === 'string' ? value : lenientDecoder.decode(value);
  try {
    return parse(text);
  } catch {
    // OpenSSL's reason, such as "DECODER routines::unsupported", would not help the user.
    const mistake = MISTAKES.find(({ pattern }) => pattern.test(text));
    if (mistake !== undefined) throw invalidArgumentError(`${name} ${mistake.problem}`, mistake.hint);
    const hint = 'check that it is complete, and that the certificate and the key are not swapped';
    throw invalidArgumentError(`${name} contains no valid ${kind} in PEM format`, hint);
  }
}

/** The client certificate and key may both be absent, because a client with an access token needs neither. */
function readTlsDirectory(dir: string): TlsOptions {
  if (dir === '') throw invalidArgumentError('tls must be the path of a directory, not an empty string');
  const exists = existsSync(dir);
  if (!exists && (isPemText(dir) || BASE64_LINE.test(dir))) {
    const message = 'tls is not an existing directory, and looks like a certificate or key';
    throw invalidArgumentError(message, 'in the SDK, pass PEM text as tls: { ca, cert, key }');
  }
  const ca = readOptionalFile(dir, TLS_FILES.ca);
  const cert = readOptionalFile(dir, TLS_FILES.cert);
  const key = readOptionalFile(dir, TLS_FILES.key);
  if (ca !== undefined && (cert === undefined) === (key === undefined)) return { ca, cert, key };
  const problem = findMisleadingPath(dir);
  const notFound = `certificate directory not found: ${dir}${problem === null ? '' : `; the path ${problem}`}`;
  const message = exists ? `${dir} contains no TLS certificates` : notFound;
  const hint = `it must contain ${TLS_FILES.ca}, and both or neither of ${TLS_FILES.cert}, ${TLS_FILES.key}; see quorate certs`;
  throw invalidArgumentError(message, hint);
}

function readOptionalFile(dir: string, name: string): string | undefined {
  try {
    return decodePemFile(readFileSync(path.join(dir, name)));
  } catch (cause) {
    if (errorCodeOf(cause) === 'ENOENT') return undefined;
    const why = errorCodeOf(cause) === 'ENOTDIR' ? `${dir} is a file; pass its directory` : messageOf(cause);
    throw new QuorateError('INVALID_ARGUMENT', `failed to read TLS certificates: ${why}`, { cause });
  }
}
