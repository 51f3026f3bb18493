/** Defines `session …`, for the command line and the shell of `demo`. */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { callerFlag, type CallerFlag, oneOrAll } from '../command/caller-flag.ts';
import type { RunWithSession } from '../command/session.ts';

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addSession(parent: Command, run: RunWithSession): readonly Command[] {
  const session = parent
    .command('session')
    .summary('list and close the sessions of clients')
    .description(
      'Manage sessions. A client opens a session with its first write, so that each write takes effect at most once. ' +
        'A caller can hold no more sessions than remain free, so a single caller gets half of the limit by default.',
    )
    .addHelpText('after', SESSION_EXAMPLES);
  return [
    session
      .command('list')
      .summary('list all sessions with their callers')
      .addOption(callerFlag('only those of this caller'))
      .action(async ({ caller }: CallerFlag, command: Command) => {
        await run(command, async ({ db, out }) => await (await actions()).list(db, out, caller));
      }),
    session
      .command('close')
      .summary('close a session; its client opens another one with its next write')
      .argument('[ID]', '', sessionId)
      .addOption(callerFlag('all sessions of this caller'))
      .action(async (id: bigint | undefined, { caller }: CallerFlag, command: Command) => {
        const which = oneOrAll(command, id, caller, 'the session');
        await run(command, async ({ db, out }) => {
          const { close, closeAllOf } = await actions();
          await ('one' in which ? close(db, out, which.one) : closeAllOf(db, out, which.caller));
        });
      }),
  ];
}

async function actions(): Promise<typeof import('./actions.ts')> {
  return await import('./actions.ts');
}

function sessionId(text: string): bigint {
  const id = /^\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (id !== 0n && BigInt.asIntN(64, id) === id) return id;
  throw new InvalidArgumentError('it must be the number of a session, as in quorate session list.');
}

const SESSION_EXAMPLES = `
Examples:
  quorate session list
  quorate session list --caller token:ci -o json
  quorate session close 1048576
  quorate session close --caller address:10.0.0.7`;
