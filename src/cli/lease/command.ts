/** Defines `lease …`, for the command line and the shell of `demo`. */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { callerFlag, type CallerFlag, oneOrAll } from '../command/caller-flag.ts';
import { callFlag } from '../command/flags.ts';
import type { RunWithSession } from '../command/session.ts';

const LIFETIME_MS_MIN = 100;
const LIFETIME_MS_MAX = 2 ** 40;
const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addLease(parent: Command, run: RunWithSession): readonly Command[] {
  const lease = parent
    .command('lease')
    .summary('grant, renew, revoke and list leases')
    .description('Manage leases. When a lease ends, the keys attached to it (put --lease ID) are deleted.')
    .addHelpText('after', LEASE_EXAMPLES);
  return [
    lease
      .command('grant')
      .summary('make a lease, and print its id')
      .argument('<TIME>', 'time to live, such as 30s, 500ms, 5m or 1h', lifetime)
      .addOption(callFlag('--id <ID>', 'id of the lease; by default the cluster chooses one', leaseId))
      .action(async (ttlMs: number, { id }: { readonly id?: bigint }, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).grant(db, out, { ttlMs, id }));
      }),
    lease
      .command('renew')
      .summary('renew a lease once')
      .argument('<ID>', '', leaseId)
      .action(async (id: bigint, _flags: object, command: Command) => {
        await run(command, async ({ db, out }) => void (await (await actions()).renew(db, out, id)));
      }),
    lease
      .command('keep-alive')
      .summary('renew a lease until interrupted')
      .description(
        'Renew a lease every third of its time to live, and print a line each time. Ctrl-C or SIGTERM exits with ' +
          'code 0 and does not revoke the lease. Exit code 3 if the lease has ended. --timeout applies to each ' +
          'renewal. A failed renewal is retried, because leases do not expire while the cluster is unavailable.',
      )
      .argument('<ID>', '', leaseId)
      .addOption(callFlag('--once', 'renew it once and exit'))
      .action(async (id: bigint, { once = false }: { readonly once?: boolean }, command: Command) => {
        await run(command, async (session) => {
          const { keepAlive, renew } = await actions();
          await (once ? renew(session.db, session.out, id) : keepAlive(session, id));
        });
      }),
    lease
      .command('revoke')
      .summary('end a lease and delete its keys')
      .argument('[ID]', '', leaseId)
      .addOption(callerFlag('all leases of this caller'))
      .action(async (id: bigint | undefined, { caller }: CallerFlag, command: Command) => {
        const which = oneOrAll(command, id, caller, 'the lease');
        await run(command, async ({ db, out }) => {
          const { revoke, revokeAllOf } = await actions();
          await ('one' in which ? revoke(db, out, which.one) : revokeAllOf(db, out, which.caller));
        });
      }),
    lease
      .command('list')
      .summary('list all leases with their callers')
      .addOption(callerFlag('only those of this caller'))
      .action(async ({ caller }: CallerFlag, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).list(db, out, caller));
      }),
    lease
      .command('show')
      .summary('show a lease and its keys')
      .argument('<ID>', '', leaseId)
      .action(async (id: bigint, _flags: object, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).show(db, out, id));
      }),
  ];
}

async function actions(): Promise<typeof import('./actions.ts')> {
  return await import('./actions.ts');
}

export function leaseId(text: string): bigint {
  const id = /^-?\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (id !== 0n && BigInt.asIntN(64, id) === id) return id;
  throw new InvalidArgumentError('it must be the id of a lease: a whole number of at most 64 bits, not 0.');
}

export function lifetime(text: string): number {
  const match = /^(\d{1,12})(ms|s|m|h)$/.exec(text);
  const unit = Object.entries(UNIT_MS).find(([name]) => name === match?.[2])?.[1] ?? Number.NaN;
  const ms = Number(match?.[1]) * unit;
  if (ms >= LIFETIME_MS_MIN && ms <= LIFETIME_MS_MAX) return ms;
  throw new InvalidArgumentError('it must be a time like 30s, 500ms, 5m or 1h, at least 100ms.');
}

const LEASE_EXAMPLES = `
Examples:
  id=$(quorate lease grant 30s)
  quorate put workers/7 here --lease "$id"
  quorate lease renew "$id"
  quorate lease keep-alive "$id"
  quorate lease show "$id"
  quorate lease list -o json`;
