/**
 * `issued.txt` next to the CA records the serial number of each certificate that the CA has issued. A renewal
 * overwrites a certificate's file but leaves it valid, so only this record makes it possible to revoke all
 * certificates of a name.
 */
import type { X509Certificate } from 'node:crypto';
import path from 'node:path';

import { listOf, name as nameKind } from '../../../server/config/setting-kinds.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { parseFlagValue } from '../../arguments/commander-setup.ts';
import type { Output } from '../../terminal/output.ts';
import { readTextIfExists, writeAtomically } from './file-io.ts';

const ISSUED_FILE = 'issued.txt';

export async function recordIssuedCertificates(
  dir: string,
  issued: readonly { readonly name: string; readonly certificate: X509Certificate }[],
): Promise<void> {
  const file = path.join(dir, ISSUED_FILE);
  const lines = issued.map(({ name, certificate }) => `${certificate.serialNumber} ${name}\n`);
  await writeAtomically(file, `${(await readTextIfExists(file)) ?? ''}${lines.join('')}`);
}

/** `certs --serials`: prints the serial numbers of all certificates that were ever issued for the names. */
export async function printSerials(out: Output, dir: string, listed: string): Promise<void> {
  const names = parseFlagValue('--serials', listOf(nameKind, 'NAME,…'), listed);
  const issued = ((await readTextIfExists(path.join(dir, ISSUED_FILE))) ?? '').split('\n');
  const rows = names.flatMap((name) => {
    const own = issued.filter((line) => line.endsWith(` ${name}`));
    if (own.length === 0) {
      const hint = 'to revoke an externally issued certificate, pass its file to quorate access revoke';
      throw invalidArgumentError(`no certificate was issued for "${name}" in ${dir}`, hint);
    }
    const serials = own.map((line) => line.slice(0, line.indexOf(' ')));
    return serials.map((serial) => ({ json: { serial, name }, raw: serial, cells: [serial, name] }));
  });
  await out.printMany(['SERIAL', 'NAME'], rows);
}
