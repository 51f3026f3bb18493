/** Defines `locks` and `unlock`. */
import { Argument, type Command } from 'commander';

import type { LockKind } from '../../../client/index.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { choiceParser, integerParser, utf8Parser } from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';

const KINDS = ['lock', 'election', 'semaphore'] as const;

export function addLockListCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const locks = parent
    .command('locks')
    .summary('List active locks, elections and semaphores')
    .description(
      'List locks, elections and semaphores whose names start with PREFIX, with the holder or leader, fencing ' +
        'token, remaining TTL and number of waiters. -o json includes the first 20 waiters.',
    )
    .addArgument(allowEmpty(new Argument('[PREFIX]')).argParser(utf8Parser('name')).default(''))
    .option('--kind <KIND>', 'filter by kind: lock, election or semaphore', choiceParser(...KINDS))
    .option(
      '--name <NAME>',
      "show a lock's holder and all waiters in order, with tokens and leases; empty if the lock is free",
      utf8Parser('name'),
    )
    .addHelpText(
      'after',
      '\nExamples:\n  quorate locks\n  quorate locks jobs/ --kind lock\n  quorate locks --name nightly',
    )
    .action(async (prefix: string, { kind, name }: { kind?: LockKind; name?: string }, command: Command) => {
      if (name !== undefined) {
        if (prefix !== '') command.error('error: specify either PREFIX or --name');
        if ((kind ?? 'lock') !== 'lock') {
          command.error(`error: --name shows only locks; pass the ${kind} name as PREFIX`);
        }
        const { printLockStatus } = await import('./lock-status.ts');
        return await run(command, ({ db, out }) => printLockStatus(db, out, name));
      }
      const { printLocks } = await import('./list-locks.ts');
      await run(command, (session) => printLocks(session, prefix, kind === undefined ? KINDS : [kind]));
    });
  const release = parent
    .command('unlock')
    .summary('Force-release a stuck lock')
    .description(
      'Force-release the lock held with TOKEN so that the next waiter can acquire it. The previous holder is ' +
        'notified and its fenced writes are rejected, but it may still be running. Exit code 4 if TOKEN does not ' +
        'hold the lock.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .argument('<TOKEN>', "the holder's token, as shown by quorate locks", integerParser(1))
    .option('--kind <KIND>', 'lock, election or semaphore', choiceParser(...KINDS), 'lock')
    .addHelpText('after', '\nExamples:\n  quorate unlock nightly 42')
    .action(async (name: string, token: number, { kind }: { kind: LockKind }, command: Command) => {
      const { unlock } = await import('./list-locks.ts');
      await run(command, (session) => unlock(session, name, token, kind));
    });
  return [locks, release];
}
