/**
 * `certs`: creates a directory for each node and client, with its certificate, its key and the CA
 * certificate.
 */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { TLS_FILES } from '../../../wire/defaults.ts';
import type { Output } from '../../terminal/output.ts';
import { createAuthority, loadAuthority, readAuthority, toPem } from './authority.ts';
import { issueCertificate } from './certificate.ts';
import { throwWriteError, writeAtomically } from './file-io.ts';
import { rejectForeignCertificate, rejectForeignText } from './foreign-files.ts';
import { planNodes } from './node-settings.ts';
import { type CertsFlags, resolveCertificateOwners } from './owners.ts';
import { recordIssuedCertificates } from './serials.ts';
import { planServiceFiles } from './service-files.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

/**
 * Issues a certificate for each node and client. An existing CA is reused, so a second run renews the
 * certificates.
 */
export async function issueCertificates(out: Output, flags: CertsFlags): Promise<void> {
  const { dir: output } = flags;
  // A renewal reads no settings, so a mistake in them cannot delay it.
  const nodes = flags.renew === undefined ? await planNodes(flags) : [];
  const isAddingNodes = nodes.length > 0 && flags.peers !== undefined && flags.cluster === undefined;
  const owners = await resolveCertificateOwners(isAddingNodes ? { clients: '', ...flags } : flags);
  const now = Date.now();
  // Only `--peers` creates a CA. Otherwise a misspelled directory would yield certificates that no node
  // trusts.
  const existing = await (flags.peers === undefined ? loadAuthority : readAuthority)(output, now);
  const serviceFiles = await planServiceFiles(output, nodes, owners);
  if (flags.overwrite !== true) {
    for (const { name } of owners) await rejectForeignCertificate(path.join(output, name), existing);
    for (const { file, text, isGenerated } of serviceFiles) {
      if (isGenerated) await rejectForeignText(file, text);
    }
  }
  const authority = existing ?? (await createAuthority(output, now));
  // A certificate must not outlive the CA that signed it.
  const expiresAt = Math.min(now + flags.days * DAY_MS, authority.expiresAt);
  const issued = owners.map((owner) => ({
    owner,
    ...issueCertificate({ ...owner, expiresAt }, now, authority),
  }));
  await recordIssuedCertificates(
    output,
    issued.map(({ owner, certificate }) => ({ name: owner.name, certificate })),
  );
  for (const { owner, certificate, key } of issued) {
    const dir = path.join(output, owner.name);
    await mkdir(dir, { recursive: true, mode: 0o700 }).catch(throwWriteError);
    await writeAtomically(path.join(dir, TLS_FILES.ca), authority.trusted);
    await writeAtomically(path.join(dir, TLS_FILES.key), toPem(key));
    await writeAtomically(path.join(dir, TLS_FILES.cert), certificate.toString());
  }
  for (const { file, text } of serviceFiles) {
    await writeAtomically(file, text, file.endsWith('.sh') ? 0o700 : 0o600);
  }
  const validUntil = new Date(expiresAt).toISOString().slice(0, 10);
  await out.printMany(
    ['DIRECTORY', 'FOR', 'VALID UNTIL'],
    owners.map(({ name: owner, use }) => {
      const dir = path.join(output, owner);
      return {
        json: { dir, use, name: owner, validUntil },
        raw: dir,
        cells: [dir, `${use} ${owner}`, validUntil],
      };
    }),
  );
}
