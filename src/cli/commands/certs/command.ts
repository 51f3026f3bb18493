/** Defines `certs`, which writes the directories of nodes and clients. */
import { type Command, Option } from 'commander';

import { UNITS } from '../../../base/units.ts';
import { addOutputFlag, type ClientFlags, createOutput } from '../../arguments/client-flags.ts';
import {
  applyEnvVariables,
  overwriteFlag,
  parseDirectoryPath,
  quantityParser,
} from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import type { Io } from '../../terminal/io.ts';
import type { CertsFlags } from './owners.ts';

/**
 * Maximum validity of a certificate in days. Apple's systems reject server certificates that are valid for
 * longer.
 */
const MAX_DAYS = 825;

function parseDays(text: string): number {
  const { d } = UNITS.duration;
  return quantityParser('duration', d, MAX_DAYS * d, d)(text) / d;
}
const DEFAULT_DAYS = 730;

export function addCertsCommand(parent: Command, io: Io): void {
  const certs = parent
    .command('certs')
    .summary('Generate certificates, node configuration and systemd units')
    .description(
      'Create a CA and one directory per node and client, containing its certificate, key and the CA ' +
        'certificate. The root client has all permissions and is created if missing. If the CA already exists, ' +
        'the specified certificates are renewed with their existing names. Copy them over the old ones; nodes ' +
        'reload them without a restart.',
    )
    .option(
      '--peers <ID=HOST:PORT,…>',
      'all members, as for quorate start; for an existing directory, only new members and changed addresses',
    )
    .option(
      '--cluster <NAME>',
      'cluster name; also generates configuration, systemd units, install.sh and restore.sh',
    )
    .requiredOption(
      '--dir <DIR>',
      'parent directory: DIR/n1, DIR/n2, …, DIR/client, DIR/root',
      parseDirectoryPath,
    )
    .option('--names <HOST,…>', 'host names to add to node certificates, besides those in --peers')
    .addOption(
      allowEmpty(
        new Option(
          '--clients <NAME,…>',
          'clients to issue certificates for; default for a new cluster: client',
        ),
      ),
    )
    .option('--days <N>', 'certificate lifetime in days', parseDays, DEFAULT_DAYS)
    .addOption(
      new Option('--renew <NAME,…>', 'renew the listed certificates, preserving their names').conflicts([
        'peers',
        'cluster',
        'clients',
      ]),
    )
    .addOption(
      new Option('--renew-all', 'renew all certificates in DIR').conflicts([
        'peers',
        'cluster',
        'clients',
        'renew',
      ]),
    )
    .addOption(
      new Option(
        '--serials <NAME,…>',
        'print the serial numbers of all certificates issued for these names, for quorate access revoke',
      ).conflicts(['peers', 'cluster', 'clients', 'names', 'renew', 'renewAll']),
    )
    .addOption(
      overwriteFlag('keys and certificates of another CA, and scripts that this command has not generated'),
    )
    .addHelpText('after', HELP);
  addOutputFlag(certs).action(async () => {
    applyEnvVariables(certs, io.env);
    const { renewAll, ...given } = certs.opts<CertsFlags & { readonly renewAll?: true }>();
    const flags: CertsFlags = { ...given, ...(renewAll && { renew: true }) };
    const out = createOutput(io, certs.opts<ClientFlags>().output);
    if (flags.serials === undefined) {
      const { issueCertificates } = await import('./issue.ts');
      return await issueCertificates(out, flags);
    }
    const { printSerials } = await import('./serials.ts');
    await printSerials(out, flags.dir, flags.serials);
  });
}

const HELP = `
Do not copy DIR/ca.key to nodes or clients: anyone who has it can issue certificates. The metric
quorate_certificate_expiry_seconds at /metrics shows how long the certificates in use remain valid. Renewal
does not revoke the old certificate. To drop a host name, delete the certificate's directory and reissue it.

--cluster generates a node.json per node, with the client port set to the peer port minus 1, and systemd units for
the backup and drill clients. Later runs do not need --cluster and preserve your edits to these files: --peers
changes only addresses, and --renew only certificates. After removing a node, delete its directory.

Example:
  quorate certs --dir certs --cluster prod --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401
  certs/n1/install.sh root@10.0.0.1 ARCHIVE.tar.gz   # repeat for n2 and n3
  quorate init --tls certs/root --endpoints 10.0.0.1:7400
  quorate certs --dir certs --peers n4=10.0.0.4:7401   # add a node
  quorate certs --dir certs --clients ci  # add a client
  quorate certs --dir certs --renew-all   # renew all certificates
  quorate access revoke $(quorate certs --dir certs --serials ci) --tls certs/root`;
