/** Decides for which nodes and clients `quorate certs` issues certificates, and with which names. */
import { X509Certificate } from 'node:crypto';
import path from 'node:path';

import { hostName, listOf, name, peers } from '../../../server/config/setting-kinds.ts';
import { TLS_FILES } from '../../../wire/defaults.ts';
import { errorWithHint, invalidArgumentError, type QuorateError } from '../../../wire/errors.ts';
import { parseFlagValue } from '../../arguments/commander-setup.ts';
import { type CertificateSubject, isServerCertificate } from './certificate.ts';
import { listDirectories, readTextIfExists } from './file-io.ts';

/** Host names that every node's certificate includes, so that local clients can connect. */
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];
/** The client whose certificate has all permissions, whatever the cluster's rules say. */
const ROOT = 'root';
const NAMES = listOf(name, 'NAME,…');

/** A node or client. Its `name` is also the name of its directory. */
export type CertificateOwner = Omit<CertificateSubject, 'expiresAt'>;

export interface CertsFlags {
  readonly peers?: string;
  /** The directory that holds the CA and a subdirectory for each node and client. */
  readonly dir: string;
  readonly cluster?: string;
  readonly names?: string;
  readonly clients?: string;
  /** The directories to renew, separated by commas; true for all. */
  readonly renew?: string | true;
  /** The nodes and clients whose serial numbers are printed, separated by commas. */
  readonly serials?: string;
  readonly days: number;
  readonly overwrite?: boolean;
}

/** Returns the owners that the flags name, and `root` if it has no certificate yet. Changes no file. */
export async function resolveCertificateOwners(flags: CertsFlags): Promise<readonly CertificateOwner[]> {
  const { dir: output, renew } = flags;
  const hosts = parseFlagValue('--names', listOf(hostName, 'HOST,…'), flags.names ?? '');
  const owners =
    renew === undefined
      ? await Promise.all(parseOwners(flags, hosts).map((owner) => withPrevious(output, owner)))
      : await ownersToRenew(output, renew, hosts);
  if (renew === undefined) rejectCaseConflicts(owners, await listDirectories(output));
  const hasRoot = owners.some((owner) => owner.name === ROOT) || (await readPrevious(output, ROOT)) !== null;
  return hasRoot ? owners : [...owners, { name: ROOT, use: 'client', hosts: [] }];
}

/** On a file system that ignores case, as on macOS, two such owners would share one directory and one key. */
function rejectCaseConflicts(owners: readonly CertificateOwner[], existing: readonly string[]): void {
  const names = owners.map((owner) => owner.name);
  const taken = [ROOT, ...existing, ...names];
  for (const own of names) {
    const other = taken.find((each) => each !== own && each.toLowerCase() === own.toLowerCase());
    if (other !== undefined) {
      throw invalidArgumentError(`the names "${own}" and "${other}" differ only in case`);
    }
  }
}

function parseOwners({ peers: members, clients }: CertsFlags, more: readonly string[]): CertificateOwner[] {
  if (members === undefined && clients === undefined) {
    const hint = 'for an existing cluster, use --clients NAME, --renew NAME or --renew-all';
    throw invalidArgumentError('--peers is required', hint);
  }
  if (members === undefined && more.length > 0) {
    throw invalidArgumentError('--names applies only to nodes and requires --peers, --renew or --renew-all');
  }
  const nodes = members === undefined ? [] : parseFlagValue('--peers', peers, members);
  if (nodes.some(({ id }) => id === ROOT)) {
    throw invalidArgumentError(`"${ROOT}" is reserved for the administrator; choose a different node ID`);
  }
  const others = parseFlagValue('--clients', NAMES, clients ?? 'client');
  const twice = others.find(
    (client, at) => others.indexOf(client) < at || nodes.some(({ id }) => id === client),
  );
  if (twice !== undefined) throw invalidArgumentError(`duplicate name "${twice}"`);
  return [
    ...nodes.map(
      ({ id, address }) =>
        ({ name: id, use: 'node', hosts: [address.host, ...more, ...LOOPBACK_HOSTS] }) as const,
    ),
    ...others.map((client) => ({ name: client, use: 'client', hosts: [] }) as const),
  ];
}

/**
 * Adds the certificate that the owner has now. Throws if a node's certificate would be replaced by a client
 * certificate, or the reverse: a node cannot start with a client certificate, and is not accepted as a
 * client.
 */
async function withPrevious(output: string, owner: CertificateOwner): Promise<CertificateOwner> {
  const previous = await readPrevious(output, owner.name);
  if (previous === null) return owner;
  const use = useOf(previous);
  if (use === owner.use) return { ...owner, previous };
  const file = path.join(output, owner.name, TLS_FILES.cert);
  const hint = `choose another name for the ${owner.use}, or remove that directory`;
  throw invalidArgumentError(`${file} is a ${use} certificate, not a ${owner.use} certificate`, hint);
}

async function ownersToRenew(
  output: string,
  renew: string | true,
  more: readonly string[],
): Promise<CertificateOwner[]> {
  const dirs = renew === true ? await listDirectories(output) : parseFlagValue('--renew', NAMES, renew);
  const owners: CertificateOwner[] = [];
  for (const dir of new Set(dirs)) {
    const previous = await readPrevious(output, dir);
    if (previous === null && renew === true) continue;
    if (previous === null) throw nothingToRenewError(path.join(output, dir));
    const use = useOf(previous);
    owners.push({ name: dir, use, hosts: use === 'node' ? more : [], previous });
  }
  if (owners.length === 0) throw nothingToRenewError(output);
  return owners;
}

function nothingToRenewError(dir: string): QuorateError {
  const hint =
    'set --dir to the directory containing ca.key, or issue new certificates with --peers or --clients';
  return invalidArgumentError(`${dir} has no certificate to renew`, hint);
}

async function readPrevious(output: string, dir: string): Promise<X509Certificate | null> {
  const file = path.join(output, dir, TLS_FILES.cert);
  const text = await readTextIfExists(file);
  try {
    return text === null ? null : new X509Certificate(text);
  } catch (cause) {
    const hint = 'remove its directory and reissue it with --peers or --clients';
    throw errorWithHint('INVALID_ARGUMENT', `${file} is not a certificate`, hint, { cause });
  }
}

function useOf(certificate: X509Certificate): 'node' | 'client' {
  return isServerCertificate(certificate) ? 'node' : 'client';
}
