/**
 * `certs --revoke`: makes nodes refuse certificates that have not expired yet. `issued.txt` next to the CA records the
 * serial number of each certificate that the CA has issued. `revoked.txt` is the list that the nodes read.
 */
import type { X509Certificate } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { parseRevoked } from '../../server/access/revoked.ts';
import { listOf, name as nameKind } from '../../server/config/kinds.ts';
import { QuorateError, TLS_FILES } from '../../server/cli-exports.ts';
import type { Output } from '../terminal/output.ts';
import { parsed } from '../command/parsing.ts';
import { notMade, textIn, write } from './files.ts';

const ISSUED = 'issued.txt';

export async function recordIssued(
  folder: string,
  made: readonly { readonly name: string; readonly certificate: X509Certificate }[],
): Promise<void> {
  const file = path.join(folder, ISSUED);
  const lines = made.map(({ name, certificate }) => `${certificate.serialNumber} ${name}\n`);
  await write(file, `${(await textIn(file)) ?? ''}${lines.join('')}`);
}

/** Adds all certificates of the named nodes and clients to `revoked.txt`, and copies that file into each subfolder. */
export async function revokeCertificates(out: Output, folder: string, revoked: string): Promise<void> {
  const names = parsed('--revoke', listOf(nameKind, 'NAME,…'), revoked);
  const issued = ((await textIn(path.join(folder, ISSUED))) ?? '').split('\n');
  const file = path.join(folder, TLS_FILES.revoked);
  const before = (await textIn(file)) ?? '';
  const known = parseRevoked(before, file);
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
  const entries = await readdir(folder, { withFileTypes: true }).catch(notMade);
  const copies = entries
    .filter((entry) => entry.isDirectory())
    .map((entry) => path.join(folder, entry.name, TLS_FILES.revoked));
  for (const copy of [file, ...copies]) await write(copy, text);
  await out.many(
    ['COPY TO EACH NODE', 'REVOKED'],
    [{ json: { file, revoked: names }, raw: file, cells: [file, names.join(', ')] }],
  );
}
