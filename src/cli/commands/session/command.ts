/** Defines `session …`, for the command line and the shell of `demo`. */
import { type Command, InvalidArgumentError } from 'commander';

import type { RunWithClient } from '../../arguments/context.ts';
import { type PrincipalFlag, principalFlag, selectItemOrPrincipal } from '../../arguments/principal-flag.ts';

/** Returns the commands that connect to a cluster. The caller adds the client flags to them. */
export function addSessionCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const session = parent
    .command('session')
    .summary('List and close client sessions')
    .description(
      'Manage sessions. A client opens a session with its first write, so that each write takes effect at most once. ' +
        'By default, a principal can use at most half of the session capacity left by other principals.',
    )
    .addHelpText('after', SESSION_EXAMPLES);
  return [
    session
      .command('list')
      .alias('ls')
      .summary('List sessions and their principals')
      .addOption(principalFlag('filter by principal'))
      .action(async ({ principal }: PrincipalFlag, command: Command) => {
        const { listSessions } = await import('./actions.ts');
        await run(command, ({ db, out }) => listSessions(db, out, principal));
      }),
    session
      .command('close')
      .summary('Close a session; the client opens a new one on its next write')
      .argument('[ID]', '', parseSessionId)
      .addOption(principalFlag('close all sessions owned by this principal'))
      .action(async (id: bigint | undefined, { principal }: PrincipalFlag, command: Command) => {
        const which = selectItemOrPrincipal(command, id, principal, 'ID');
        await run(command, async ({ db, out }) => {
          const { closeSession, closeSessionsByPrincipal } = await import('./actions.ts');
          await ('one' in which
            ? closeSession(db, out, which.one)
            : closeSessionsByPrincipal(db, out, which.principal));
        });
      }),
  ];
}

function parseSessionId(text: string): bigint {
  const id = /^\d{1,19}$/.test(text) ? BigInt(text) : 0n;
  if (id !== 0n && BigInt.asIntN(64, id) === id) return id;
  throw new InvalidArgumentError('it must be a session ID from quorate session list.');
}

const SESSION_EXAMPLES = `
Examples:
  quorate session list
  quorate session list --principal user:ci -o json
  quorate session close 1048576
  quorate session close --principal address:10.0.0.7`;
