/**
 * Loads or creates the certificate authority (CA) in the output directory of `quorate certs`. An existing CA
 * may come from an earlier run, or may have been put there by the operator.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { TLS_FILES } from '../../../wire/defaults.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { type CertificateWithKey, canSign, issueCertificate } from './certificate.ts';
import { readTextIfExists, throwWriteError, writeAtomically } from './file-io.ts';

/** The CA's private key, with which more certificates can be made. It is never copied to a node or client. */
const CA_KEY_FILE = 'ca.key';
/** Lifetime of a new CA: ten years, because replacing a CA means copying a new file to every host. */
const CA_LIFETIME_MS = 10 * 365 * 24 * 60 * 60 * 1_000;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;

export interface CertificateAuthority extends CertificateWithKey {
  /** All certificates in ca.crt, in PEM. There are two while a CA is being replaced. */
  readonly trusted: string;
  /** When the CA's certificate expires, in milliseconds since 1970. */
  readonly expiresAt: number;
}

/** Returns the CA in the directory. Rejects with INVALID_ARGUMENT if there is none, or it cannot be used. */
export async function loadAuthority(dir: string, now: number): Promise<CertificateAuthority> {
  const authority = await readAuthority(dir, now);
  if (authority !== null) return authority;
  const hint = `set --dir to the directory containing the cluster's ${CA_KEY_FILE}; for a new cluster, add --peers`;
  throw unusableCaError(`no CA found in ${dir}`, { hint });
}

/** Like `loadAuthority`, but returns null if there is no CA. */
export async function readAuthority(dir: string, now: number): Promise<CertificateAuthority | null> {
  const caFile = path.join(dir, TLS_FILES.ca);
  const keyFile = path.join(dir, CA_KEY_FILE);
  const [ca, keyText] = await Promise.all([readTextIfExists(caFile), readTextIfExists(keyFile)]);
  if (ca === null && keyText === null) return null;
  if (ca === null || keyText === null) {
    const missing = ca === null ? caFile : keyFile;
    const hint =
      'restore the file, or use another --dir and copy the new certificates to all nodes and clients';
    throw unusableCaError(`${missing} is missing: certificates cannot be renewed without it`, { hint });
  }
  const { key, certificates } = parseAuthority(dir, ca, keyText);
  const certificate = certificates.find((each) => each.checkPrivateKey(key));
  if (certificate === undefined) throw unusableCaError(`${keyFile} does not match ${caFile}`);
  if (!certificate.ca) throw unusableCaError(`${caFile} is not a CA certificate (basic constraints)`);
  if (!canSign(key)) {
    const hint = 'use a CA with an RSA or an EC key';
    throw unusableCaError(
      `${keyFile} has key type ${key.asymmetricKeyType}, which cannot sign certificates`,
      {
        hint,
      },
    );
  }
  const expiresAt = Date.parse(certificate.validTo);
  if (expiresAt <= now) {
    const hint = 'use another --dir for a new CA, and copy the new certificates to all nodes and clients';
    throw unusableCaError(`the CA in ${caFile} expired at ${new Date(expiresAt).toISOString()}`, { hint });
  }
  return { certificate, key, trusted: ca, expiresAt };
}

function parseAuthority(
  dir: string,
  ca: string,
  key: string,
): { readonly key: KeyObject; readonly certificates: readonly X509Certificate[] } {
  try {
    return { key: createPrivateKey(key), certificates: parseCertificates(ca) };
  } catch (cause) {
    throw unusableCaError(`failed to read the CA in ${dir}`, {}, cause);
  }
}

export function parseCertificates(pem: string): readonly X509Certificate[] {
  return (pem.match(PEM) ?? []).map((each) => new X509Certificate(each));
}

export async function createAuthority(dir: string, now: number): Promise<CertificateAuthority> {
  const made = issueCertificate(
    { name: 'Quorate CA', use: 'authority', hosts: [], expiresAt: now + CA_LIFETIME_MS },
    now,
  );
  const trusted = made.certificate.toString();
  await mkdir(dir, { recursive: true, mode: 0o700 }).catch(throwWriteError);
  await writeAtomically(path.join(dir, CA_KEY_FILE), toPem(made.key));
  await writeAtomically(path.join(dir, TLS_FILES.ca), trusted);
  return { ...made, trusted, expiresAt: Date.parse(made.certificate.validTo) };
}

export function toPem(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' });
}

function unusableCaError(
  message: string,
  details: { readonly hint?: string } = {},
  cause?: unknown,
): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message, { details, cause });
}
