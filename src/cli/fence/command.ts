/** Defines `fence …`, for the command line and the shell of `demo`. */
import { InvalidArgumentError } from 'commander';
import type { Command, Option } from 'commander';
import type { Grant } from '../../client/index.ts';
import { callerFlag, type CallerFlag, oneOrAll } from '../command/caller-flag.ts';
import { callFlag, utf8 } from '../command/flags.ts';
import type { RunWithSession } from '../command/session.ts';

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addFence(parent: Command, run: RunWithSession): readonly Command[] {
  const fence = parent
    .command('fence')
    .summary('bind key prefixes to locks')
    .description(
      "Bind key prefixes to locks. A write under such a prefix fails with FENCED without the lock's current token.",
    )
    .addHelpText('after', FENCE_EXAMPLES);
  return [
    fence
      .command('set')
      .summary('bind a prefix to a lock')
      .argument('<PREFIX>', '', utf8('fenced prefix'))
      .argument('<LOCK>', 'the name of the lock', utf8('name'))
      .action(async (prefix: string, lock: string, _flags: object, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).set(db, out, prefix, lock));
      }),
    fence
      .command('list')
      .summary('list all fenced prefixes and the caller that set each')
      .addOption(callerFlag('only those of this caller'))
      .action(async ({ caller }: CallerFlag, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).list(db, out, caller));
      }),
    fence
      .command('remove')
      .summary('remove the fence of a prefix, so that writes need no token')
      .argument('[PREFIX]', '', utf8('fenced prefix'))
      .addOption(callerFlag('all fences of this caller'))
      .action(async (prefix: string | undefined, { caller }: CallerFlag, command: Command) => {
        const which = oneOrAll(command, prefix, caller, 'the prefix');
        await run(command, async ({ db, out }) => {
          const { remove, removeAllOf } = await actions();
          await ('one' in which ? remove(db, out, which.one) : removeAllOf(db, out, which.caller));
        });
      }),
  ];
}

/** Defines the flag `--fence`, which lets a write succeed only while the given lock holder still holds its lock. */
export function fenceFlag(): Option {
  return callFlag(
    '--fence <TICKET>',
    'only if this lock holder still holds the lock; pass $QUORATE_FENCE, which quorate lock sets',
    ticket,
  );
}

/**
 * Parses a ticket (the key of a lock's holder or waiter), such as `~lock/nightly#0000000000000042`, into the lock's key
 * prefix and the fencing token.
 */
export function ticket(text: string): Grant {
  const [, line, token] = /^(.+)(\d{16})$/su.exec(text) ?? [];
  if (line !== undefined && Number(token) > 0) return { line, token: Number(token) };
  throw new InvalidArgumentError('it must be the key of a ticket, such as ~lock/nightly#0000000000000042.');
}

async function actions(): Promise<typeof import('./actions.ts')> {
  return await import('./actions.ts');
}

const FENCE_EXAMPLES = `
Examples:
  quorate fence set jobs/nightly/ jobs/nightly
  quorate fence list
  quorate scan '~lock/'                         all locks: the first key of each lock is its holder
  quorate fence remove jobs/nightly/`;
