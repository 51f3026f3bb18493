/**
 * Reads the node's certificate, its private key and the CA certificates. Rejects a
 * node certificate that the other nodes would reject.
 */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import path from 'node:path';

import { findMangledPem } from '../../../input/text-file.ts';
import { allowsClientAuth, nodeIdFromCertificate, type TlsKeys } from '../../../transport/index.ts';
import { TLS_FILES } from '../../../wire/defaults.ts';
import { errorWithHint, type QuorateError } from '../../../wire/errors.ts';
import { readProtectedFile } from './protected-file.ts';
import { buildChain, earliestExpiryOf, isRootCa, TrustStore } from './trust-store.ts';

/** The text of the files in the TLS directory. */
export interface TlsFileContents extends TlsKeys {
  /** null if the directory has no CA for clients. */
  readonly clientCa: string | null;
  readonly isKeyWorldReadable: boolean;
}

export interface NodeKeys extends TlsFileContents {
  readonly own: X509Certificate;
  /** Checks the certificates of other nodes and of clients. */
  readonly trust: TrustStore;
  /**
   * For each of the two CA files, a digest of its certificates that does not depend on their order, or
   * `none`.
   */
  readonly fingerprints: Readonly<Record<string, string>>;
  /** When the node's certificate or its CA expires, whichever is first, in milliseconds since 1970. */
  readonly expiresAt: number;
}

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;
/**
 * The hint in errors about TLS files. `quorate start` replaces it with the exact `quorate certs` command for
 * its node (cli/commands/start/recovery-hints.ts).
 */
export const CERTS_HINT = "run quorate certs to generate the cluster's certificates";

/** Reads the files in the TLS directory. Rejects as `readProtectedFile` does. */
export async function readTlsFiles(dir: string): Promise<TlsFileContents> {
  const read = async (name: string): Promise<{ readonly text: string; readonly isWorldReadable: boolean }> =>
    await readProtectedFile(path.join(dir, name), 'a TLS file', CERTS_HINT);
  // Read one file at a time. If the directory hangs, each read blocks one of the four threads that LevelDB
  // also needs.
  const cert = await read(TLS_FILES.cert);
  const key = await read(TLS_FILES.key);
  const ca = await read(TLS_FILES.ca);
  const clientCa = await read(TLS_FILES.clientCa).catch(ignoreMissingFile);
  return {
    clientCa: clientCa?.text ?? null,
    cert: cert.text,
    key: key.text,
    ca: ca.text,
    isKeyWorldReadable: key.isWorldReadable,
  };
}

function ignoreMissingFile(error: unknown): null {
  const cause = Error.isError(error) ? error.cause : null;
  if (Error.isError(cause) && 'code' in cause && cause.code === 'ENOENT') return null;
  throw error;
}

/**
 * Parses and validates the TLS files of node `id`. `now` is in milliseconds since 1970. Throws CONFIG_INVALID
 * for the certificate of another node. Throws RESOURCE_UNAVAILABLE for faults that can pass by themselves:
 * the files are being written or renewed, or the clock is not set yet.
 */
export function parseNodeKeys(texts: TlsFileContents, dir: string, id: string, now: number): NodeKeys {
  const files = {
    cert: path.join(dir, TLS_FILES.cert),
    key: path.join(dir, TLS_FILES.key),
    ca: path.join(dir, TLS_FILES.ca),
    clientCa: path.join(dir, TLS_FILES.clientCa),
  };
  const [own, ...intermediates] = parseCertificates(texts.cert, files.cert);
  const authorities = parseCertificates(texts.ca, files.ca);
  const clientAuthorities = texts.clientCa === null ? [] : parseCertificates(texts.clientCa, files.clientCa);
  requireRoot(authorities, authorities, files.ca);
  requireRoot(clientAuthorities, [...authorities, ...clientAuthorities], files.clientCa);
  if (own === undefined) throw unusableFileError(files.cert, 'contains no certificate');
  if (!matchesPrivateKey(own, texts.key, files.key)) {
    throw unusableFileError(files.key, `does not match the certificate ${files.cert}`);
  }
  const named = nodeIdFromCertificate(own.toLegacyObject());
  if (named !== id) {
    const message = `${files.cert} was issued to ${named ?? 'a non-node identity'}, not to ${id}`;
    const hint =
      named === null
        ? CERTS_HINT
        : `If this node is ${named}, fix its settings. If it is ${id}, install the TLS files for ${id}.`;
    throw errorWithHint('CONFIG_INVALID', message, hint);
  }
  if (!allowsClientAuth(own.toLegacyObject())) {
    const message = `${files.cert} does not allow client auth, which is required for peer connections`;
    throw errorWithHint('CONFIG_INVALID', message, CERTS_HINT);
  }
  const trust = new TrustStore(authorities, clientAuthorities);
  const chain = buildChain(own, intermediates, authorities);
  if (chain === null) throw unusableFileError(files.cert, `is not signed by the CA in ${files.ca}`);
  const expiresAt = earliestExpiryOf(chain);
  if (expiresAt <= now) {
    throw unusableFileError(files.cert, `or its CA expired at ${new Date(expiresAt).toISOString()}`);
  }
  if (Date.parse(own.validFrom) > now) {
    throw unusableFileError(files.cert, `is not valid before ${own.validFrom}`);
  }
  const checked = trust.verifyChain([own, ...intermediates]);
  if ('isFromPeerCa' in checked && !checked.isFromPeerCa) {
    throw unusableFileError(files.cert, `is not signed by the peer CA: add its issuing CA to ${files.ca}`);
  }
  rejectClientCaBelowPeerCa(clientAuthorities, authorities, files);
  const fingerprints = {
    [TLS_FILES.ca]: fingerprintOf(authorities),
    [TLS_FILES.clientCa]: fingerprintOf(clientAuthorities),
  };
  return { ...texts, own, trust, fingerprints, expiresAt };
}

/** A node that lacked the file would take such a CA for a CA for peers. */
function rejectClientCaBelowPeerCa(
  clientAuthorities: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  files: { readonly ca: string; readonly clientCa: string },
): void {
  const withoutFile = new TrustStore(authorities);
  for (const each of clientAuthorities) {
    const checked = isRootCa(each) ? null : withoutFile.verifyChain([each, ...clientAuthorities]);
    if (checked !== null && 'isFromPeerCa' in checked && checked.isFromPeerCa) {
      throw unusableFileError(
        files.clientCa,
        `is signed by the peer CA: add the intermediate peer CA to ${files.ca}`,
      );
    }
  }
}

/**
 * OpenSSL accepts a chain only if it ends at a root CA, so a file with nothing but orphaned intermediates is
 * a mistake.
 */
function requireRoot(
  listed: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  file: string,
): void {
  const roots = trusted.filter(isRootCa);
  if (listed.length > 0 && listed.every((each) => buildChain(each, trusted, roots) === null)) {
    throw unusableFileError(file, "contains no root CA: append the issuing CA's certificate");
  }
}

function fingerprintOf(authorities: readonly X509Certificate[]): string {
  if (authorities.length === 0) return 'none';
  const distinct = [...new Set(authorities.map(({ fingerprint256 }) => fingerprint256))];
  return createHash('sha256').update(distinct.toSorted().join()).digest('hex').slice(0, 16);
}

function parseCertificates(text: string, file: string): readonly X509Certificate[] {
  rejectMangledPem(text, file);
  const found = text.match(PEM) ?? [];
  if (found.length === 0) throw unusableFileError(file, 'contains no PEM certificate');
  if (text.split('-----BEGIN CERTIFICATE').length - 1 > found.length) {
    throw unusableFileError(file, 'contains a truncated certificate');
  }
  try {
    return found.map((each) => new X509Certificate(each));
  } catch (cause) {
    throw unusableFileError(file, 'contains a malformed certificate', cause);
  }
}

function matchesPrivateKey(certificate: X509Certificate, key: string, file: string): boolean {
  rejectMangledPem(key, file);
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch (cause) {
    throw unusableFileError(file, 'contains no PEM private key, or the key is password-protected', cause);
  }
}

function rejectMangledPem(text: string, file: string): void {
  const problem = findMangledPem(text);
  if (problem === null) return;
  throw errorWithHint('RESOURCE_UNAVAILABLE', `${file} ${problem}`, 'save it as plain PEM');
}

function unusableFileError(file: string, what: string, cause?: unknown): QuorateError {
  return errorWithHint('RESOURCE_UNAVAILABLE', `${file} ${what}`, CERTS_HINT, { cause });
}
