/** Defines `fence …`, for the command line and the shell of `demo`. */
import { type Command, InvalidArgumentError, Option } from 'commander';

import type { LockToken } from '../../../client/index.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { utf8Parser } from '../../arguments/flags.ts';
import { type PrincipalFlag, principalFlag, selectItemOrPrincipal } from '../../arguments/principal-flag.ts';

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addFenceCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const fence = parent
    .command('fence')
    .summary('Bind key prefixes to locks')
    .description(
      "Bind key prefixes to locks. A write under such a prefix fails with FENCED without the lock's current token.",
    )
    .addHelpText('after', FENCE_EXAMPLES);
  return [
    fence
      .command('set')
      .summary('Bind a prefix to a lock')
      .argument('<PREFIX>', '', utf8Parser('fenced prefix'))
      .argument('<LOCK>', 'lock name', utf8Parser('name'))
      .action(async (prefix: string, lock: string, _flags: object, command: Command) => {
        const { setFence } = await import('./actions.ts');
        await run(command, ({ db, out }) => setFence(db, out, prefix, lock));
      }),
    fence
      .command('list')
      .alias('ls')
      .summary('List fenced prefixes and their owners')
      .addOption(principalFlag('filter by principal'))
      .action(async ({ principal }: PrincipalFlag, command: Command) => {
        const { listFences } = await import('./actions.ts');
        await run(command, ({ db, out }) => listFences(db, out, principal));
      }),
    fence
      .command('remove')
      .summary('Remove a fence, allowing writes without a token')
      .argument('[PREFIX]', '', utf8Parser('fenced prefix'))
      .addOption(principalFlag('remove all fences owned by this principal'))
      .action(async (prefix: string | undefined, { principal }: PrincipalFlag, command: Command) => {
        const which = selectItemOrPrincipal(command, prefix, principal, 'PREFIX');
        await run(command, async ({ db, out }) => {
          const { removeFence, removeFencesByPrincipal } = await import('./actions.ts');
          await ('one' in which
            ? removeFence(db, out, which.one)
            : removeFencesByPrincipal(db, out, which.principal));
        });
      }),
  ];
}

/**
 * Defines the flag `--fence`, which lets a write succeed only while the given lock holder still holds its
 * lock.
 */
export function fenceFlag(): Option {
  return new Option(
    '--fence <KEY>',
    'only if the lock is still held; pass $QUORATE_FENCE, set by quorate lock',
  ).argParser(parseSequentialKey);
}

/**
 * Parses a sequential key (the key of a lock's holder or waiter), such as `~lock/nightly#0000000000000042`,
 * into the lock's key prefix and the fencing token.
 */
export function parseSequentialKey(text: string): LockToken {
  const [, waitQueue, token] = /^(.+)(\d{16})$/su.exec(text) ?? [];
  if (waitQueue !== undefined && Number(token) > 0) return { waitQueue, token: Number(token) };
  throw new InvalidArgumentError(
    'it must be the sequential key of a lock, such as ~lock/nightly#0000000000000042.',
  );
}

const FENCE_EXAMPLES = `
Examples:
  quorate fence set jobs/nightly/ jobs/nightly
  quorate fence list
  quorate fence remove jobs/nightly/`;
