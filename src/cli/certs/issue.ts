/** `certs`: creates a folder for each node and client, with its certificate, its key and the CA certificate. */
import { X509Certificate } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { peers, hostName, listOf, name } from '../../server/config/setting-kinds.ts';
import { QuorateError, TLS_FILES } from '../../server/cli-exports.ts';
import type { Output } from '../terminal/output.ts';
import { parseFlagValue } from '../command/commander-setup.ts';
import { loadOrCreateAuthority, toPem } from './authority.ts';
import { isServerCertificate, issueCertificate } from './certificate.ts';
import type { CertificateSubject } from './certificate.ts';
import { throwWriteError, readTextIfExists, writeAtomically } from './file-io.ts';
import { recordIssuedCertificates } from './revoke.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;
/** Host names that every node's certificate includes, so that programs on the node's own machine can connect. */
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

type CertificateOwner = Omit<CertificateSubject, 'expiresAt'>;

/** Issues a certificate for each node and client. An existing CA is reused, so a second run renews the certificates. */
export async function makeCertificates(out: Output, flags: CertsFlags): Promise<void> {
  const { output } = flags;
  const owners = parseOwners(flags);
  await mkdir(output, { recursive: true, mode: 0o700 }).catch(throwWriteError);
  await Promise.all(owners.map((owner) => assertCertKindUnchanged(output, owner)));
  const now = Date.now();
  const authority = await loadOrCreateAuthority(output, now);
  // A certificate must not outlive the CA that signed it.
  const expiresAt = Math.min(now + flags.days * DAY_MS, authority.expiresAt);
  const made = owners.map((owner) => ({
    owner,
    ...issueCertificate({ ...owner, expiresAt }, now, authority),
  }));
  await recordIssuedCertificates(
    output,
    made.map(({ owner, certificate }) => ({ name: owner.name, certificate })),
  );
  const revoked = await readTextIfExists(path.join(output, TLS_FILES.revoked));
  for (const { owner, certificate, key } of made) {
    const folder = path.join(output, owner.name);
    await mkdir(folder, { recursive: true, mode: 0o700 }).catch(throwWriteError);
    await writeAtomically(path.join(folder, TLS_FILES.ca), authority.trusted);
    await writeAtomically(path.join(folder, TLS_FILES.key), toPem(key));
    await writeAtomically(path.join(folder, TLS_FILES.cert), certificate.toString());
    if (revoked !== null && owner.use === 'node')
      await writeAtomically(path.join(folder, TLS_FILES.revoked), revoked);
  }
  const validUntil = new Date(expiresAt).toISOString().slice(0, 10);
  await out.printMany(
    ['FOLDER', 'FOR', 'VALID UNTIL'],
    owners.map(({ name: owner, use }) => {
      const folder = path.join(output, owner);
      return {
        json: { folder, use, name: owner, validUntil },
        raw: folder,
        cells: [folder, `${use} ${owner}`, validUntil],
      };
    }),
  );
}

function parseOwners({ peers: members, names, clients }: CertsFlags): readonly CertificateOwner[] {
  if (members === undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--peers is missing: it lists the nodes');
  const nodes = parseFlagValue('--peers', peers, members);
  const more = parseFlagValue('--names', listOf(hostName, 'HOST,…'), names);
  const others = parseFlagValue('--clients', listOf(name, 'NAME,…'), clients);
  const twice = others.find(
    (client, at) => others.indexOf(client) < at || nodes.some(({ id }) => id === client),
  );
  if (twice !== undefined) throw new QuorateError('INVALID_ARGUMENT', `the name "${twice}" is given twice`);
  return [
    ...nodes.map(({ id, address }) => {
      const hosts = [...new Set([address.host, ...more, ...LOOPBACK_HOSTS])];
      return { name: id, use: 'node', hosts } as const;
    }),
    ...others.map((client) => ({ name: client, use: 'client', hosts: [] }) as const),
  ];
}

/**
 * Throws if a node's certificate would be replaced by a client certificate, or the reverse. A node cannot start with a
 * client certificate, and nodes reject a client that presents a node certificate.
 */
async function assertCertKindUnchanged(output: string, owner: CertificateOwner): Promise<void> {
  const file = path.join(output, owner.name, TLS_FILES.cert);
  const text = await readTextIfExists(file);
  if (text === null) return;
  const use = isNodeCertificate(text) ? 'node' : 'client';
  if (use === owner.use) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    `${file} is the certificate of a ${use}, not of a ${owner.use}`,
    {
      details: { hint: `choose another name for the ${owner.use}, or remove that folder` },
    },
  );
}

function isNodeCertificate(text: string): boolean {
  try {
    return isServerCertificate(new X509Certificate(text));
  } catch (cause) {
    return throwWriteError(cause);
  }
}

export interface CertsFlags {
  readonly peers?: string;
  /** The folder that holds the CA and a subfolder for each node and client. */
  readonly output: string;
  readonly names: string;
  readonly clients: string;
  /** The nodes and clients whose certificates are revoked, separated by commas. */
  readonly revoke?: string;
  readonly days: number;
}
