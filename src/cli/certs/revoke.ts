/**
 * `certs --revoke`: makes nodes refuse certificates that have not expired yet. `issued.txt` next to the CA records the
 * serial number of each certificate that the CA has issued. `revoked.txt` is the list that the nodes read.
 */
import type { X509Certificate } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { parseRevokedSerials } from '../../server/access/revoked-certificates.ts';
import { listOf, name as nameKind } from '../../server/config/setting-kinds.ts';
import { QuorateError, TLS_FILES } from '../../server/cli-exports.ts';
import type { Output } from '../terminal/output.ts';
import { parseFlagValue } from '../command/commander-setup.ts';
import { throwWriteError, readTextIfExists, writeAtomically } from './file-io.ts';

const ISSUED_FILE = 'issued.txt';

export async function recordIssuedCertificates(
  folder: string,
  made: readonly { readonly name: string; readonly certificate: X509Certificate }[],
): Promise<void> {
  const file = path.join(folder, ISSUED_FILE);
  const lines = made.map(({ name, certificate }) => `${certificate.serialNumber} ${name}\n`);
  await writeAtomically(file, `${(await readTextIfExists(file)) ?? ''}${lines.join('')}`);
}

/** Adds all certificates of the named nodes and clients to `revoked.txt`, and copies that file into each subfolder. */
export async function revokeCertificates(out: Output, folder: string, revoked: string): Promise<void> {
  const names = parseFlagValue('--revoke', listOf(nameKind, 'NAME,…'), revoked);
  const issued = ((await readTextIfExists(path.join(folder, ISSUED_FILE))) ?? '').split('\n');
  const file = path.join(folder, TLS_FILES.revoked);
  const before = (await readTextIfExists(file)) ?? '';
  const known = parseRevokedSerials(before, file);
  const added = names.flatMap((name) => {
    const own = issued.filter((line) => line.endsWith(` ${name}`));
    if (own.length > 0) return own.filter((line) => !known.has(line.slice(0, line.indexOf(' '))));
    throw new QuorateError('INVALID_ARGUMENT', `no certificate of "${name}" was made in ${folder}`, {
      details: {
        hint: `for a certificate from elsewhere, add a line with its serial number to ${file}: openssl x509 -noout -serial -in FILE`,
      },
    });
  });
  // If the last line was added by hand, it may lack a line break.
  const gap = before === '' || before.endsWith('\n') ? '' : '\n';
  const text = `${before}${gap}${added.map((line) => `${line}\n`).join('')}`;
  const entries = await readdir(folder, { withFileTypes: true }).catch(throwWriteError);
  const copies = entries
    .filter((entry) => entry.isDirectory())
    .map((entry) => path.join(folder, entry.name, TLS_FILES.revoked));
  for (const copy of [file, ...copies]) await writeAtomically(copy, text);
  await out.printMany(
    ['COPY TO EACH NODE', 'REVOKED'],
    [{ json: { file, revoked: names }, raw: file, cells: [file, names.join(', ')] }],
  );
}
