/** Defines `lease …`, for the command line and the shell of `demo`. */
import { type Command, InvalidArgumentError } from 'commander';

import { MAX_LEASES_HARD_LIMIT, MAX_TTL_MS } from '../../../wire/defaults.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { integerParser, quantityParser } from '../../arguments/flags.ts';
import { type PrincipalFlag, principalFlag, selectItemOrPrincipal } from '../../arguments/principal-flag.ts';

const MIN_TTL_MS = 100;

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addLeaseCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const lease = parent
    .command('lease')
    .summary('Grant, renew, revoke and list leases')
    .description('Manage leases. When a lease expires or is revoked, its keys (put --lease ID) are deleted.')
    .addHelpText('after', LEASE_EXAMPLES);
  return [
    lease
      .command('grant')
      .summary('Grant a lease and print its ID')
      .argument('<TIME>', 'TTL, such as 30s, 500ms, 5m or 1h', parseTtl)
      .option('--id <ID>', 'lease ID; default: assigned by the cluster', parseLeaseId)
      .action(async (ttlMs: number, { id }: { readonly id?: bigint }, command: Command) => {
        const { grantLease } = await import('./actions.ts');
        await run(command, ({ db, out }) => grantLease(db, out, { ttlMs, id }));
      }),
    lease
      .command('renew')
      .summary('Renew a lease once')
      .argument('<ID>', '', parseLeaseId)
      .action(async (id: bigint, _flags: object, command: Command) => {
        const { renewLease } = await import('./actions.ts');
        await run(command, async ({ db, out }) => {
          await renewLease(db, out, id);
        });
      }),
    lease
      .command('keep-alive')
      .summary('Renew a lease until interrupted')
      .description(
        'Renew a lease three times per TTL, and print a line each time. Ctrl-C or SIGTERM exits with ' +
          'code 0 and does not revoke the lease. Exit code 3 if it has expired or was revoked. --timeout applies to each ' +
          'renewal. A failed renewal is retried, because leases do not expire while the cluster is unavailable.',
      )
      .argument('<ID>', '', parseLeaseId)
      .option('--once', 'renew once and exit')
      .action(async (id: bigint, { once = false }: { readonly once?: boolean }, command: Command) => {
        await run(command, async (session) => {
          const { keepAlive, renewLease } = await import('./actions.ts');
          await (once ? renewLease(session.db, session.out, id) : keepAlive(session, id));
        });
      }),
    lease
      .command('revoke')
      .summary('Revoke a lease and delete its keys')
      .argument('[ID]', '', parseLeaseId)
      .addOption(principalFlag('revoke all leases owned by this principal'))
      .action(async (id: bigint | undefined, { principal }: PrincipalFlag, command: Command) => {
        const which = selectItemOrPrincipal(command, id, principal, 'ID');
        await run(command, async ({ db, out }) => {
          const { revokeLease, revokeLeasesByPrincipal } = await import('./actions.ts');
          await ('one' in which
            ? revokeLease(db, out, which.one)
            : revokeLeasesByPrincipal(db, out, which.principal));
        });
      }),
    lease
      .command('list')
      .alias('ls')
      .summary('List all leases with their principals')
      .addOption(principalFlag('filter by principal'))
      .action(async ({ principal }: PrincipalFlag, command: Command) => {
        const { listLeases } = await import('./actions.ts');
        await run(command, ({ db, out }) => listLeases(db, out, principal));
      }),
    lease
      .command('show')
      .summary('Show a lease and its keys')
      .argument('<ID>', '', parseLeaseId)
      .action(async (id: bigint, _flags: object, command: Command) => {
        const { printLease } = await import('./actions.ts');
        await run(command, ({ db, out }) => printLease(db, out, id));
      }),
    lease
      .command('limit')
      .summary('Show or set the lease limit')
      .description(
        'Show the cluster-wide lease limit, or set it to N. A single principal can use about half of the limit. ' +
          'Lowering it does not revoke existing leases. Keys written with --ttl do not use leases.',
      )
      .argument('[N]', `from 1 to ${MAX_LEASES_HARD_LIMIT}`, integerParser(1, MAX_LEASES_HARD_LIMIT))
      .action(async (maxLeases: number | undefined, _flags: object, command: Command) => {
        await run(command, async ({ db, out }) => {
          if (maxLeases !== undefined) await db.leases.setLimit(maxLeases);
          await (await import('./actions.ts')).printLeaseLimit(db, out);
        });
      }),
  ];
}

export function parseLeaseId(text: string): bigint {
  const id = /^-?\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (id !== 0n && BigInt.asIntN(64, id) === id) return id;
  throw new InvalidArgumentError('it must be a lease ID (a nonzero 64-bit integer).');
}

export const parseTtl = quantityParser('duration', MIN_TTL_MS, MAX_TTL_MS);

const LEASE_EXAMPLES = `
Examples:
  id=$(quorate lease grant 30s)
  quorate put workers/7 here --lease "$id"
  quorate lease renew "$id"
  quorate lease keep-alive "$id"
  quorate lease show "$id"
  quorate lease list -o json
  quorate lease limit 400000`;
