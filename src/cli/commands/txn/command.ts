/** Defines `txn`, `compact` and `resolveWrite`, for the command line and the shell of `demo`. */
import { type Command, InvalidArgumentError } from 'commander';

import type { CommandContext, RunWithClient } from '../../arguments/context.ts';
import { integerParser } from '../../arguments/flags.ts';

export function addTxnCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('txn')
    .summary('Run an atomic, conditional transaction')
    .description(
      'Run a transaction, read as JSON from FILE or standard input. If every condition in "when" holds, the operations ' +
        'in "do" run as one revision; if not, those in "otherwise" run. Without "otherwise", a failed condition ' +
        'is a conflict (exit code 4).',
    )
    .argument('[FILE]', 'transaction file; omit or use - for standard input')
    .addHelpText('after', TXN_HELP)
    .action(async (file: string | undefined, _flags: object, command: Command) => {
      await run(command, async (session) => {
        const { runTxn } = await import('./actions.ts');
        await runTxn(session.db, session.out, await readTxnInput(file, session));
      });
    });
}

async function readTxnInput(file: string | undefined, { stdin }: CommandContext): Promise<Uint8Array> {
  if (file === undefined || file === '-') return await stdin();
  const { readTextBytes } = await import('../../terminal/text-input.ts');
  return await readTextBytes(file, 'the transaction');
}

export function addCompactCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('compact')
    .summary('Compact the history before a revision')
    .description(
      'Remove the history before REVISION, which becomes the oldest readable revision. The leader compacts ' +
        'automatically: by default, history older than 10 minutes while the total exceeds 32 MiB (see --history-retention-bytes). ' +
        'With --all, deleted keys no longer use disk space.',
    )
    .argument('[REVISION]', '', integerParser(1))
    .option('--all', 'remove all history')
    .addHelpText('after', COMPACT_EXAMPLES)
    .action(async (revision: number | undefined, { all = false }: { all?: boolean }, command: Command) => {
      if (all !== (revision === undefined)) command.error('error: specify either REVISION or --all');
      await run(command, async ({ db, out }) => {
        const { compact } = await import('./actions.ts');
        await compact(db, out, revision);
      });
    });
}

export function addResolveCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('resolve')
    .summary('Check whether a write took effect')
    .description(
      'Check whether a write with an unknown outcome (exit code 6) took effect. Exit code 4 means that it was ' +
        'not applied and is safe to retry. Run this within a minute of the write, before its session expires.',
    )
    .argument('<OPERATION>', 'SESSION/SEQUENCE from the error message', parseOperationId)
    .addHelpText('after', RESOLVE_EXAMPLES)
    .action(async (operation: string, _flags: object, command: Command) => {
      await run(command, async ({ db, out }) => {
        const { resolveWrite } = await import('./actions.ts');
        await resolveWrite(db, out, operation);
      });
    });
}

function parseOperationId(typed: string): string {
  if (/^\d{1,19}\/\d{1,15}$/.test(typed)) return typed;
  throw new InvalidArgumentError('it must be SESSION/SEQUENCE, as in the error message.');
}

const RESOLVE_EXAMPLES = `
Examples:
  quorate resolve 27262976/1`;

const TXN_HELP = `
Conditions {"key": K | "prefix": P | "start": K, "end": K,  "operator": "=" | "!=" | "<" | ">",  and one of
            "value": V, "version": N, "createRevision": N, "modRevision": N, "lease": "N"}
            the default operator is "="; a key that does not exist has version 0
Operations {"put": K, "value": V}   {"delete": K or {"prefix": P}}   {"increment": K, "by": "N"}
            {"get": K}   {"getMany": [K]}   {"scan": {"prefix": P}}   {"count": {"prefix": P}}   {"txn": {…}}
            each takes the options of its command, named as in the SDK: ifAbsent, ifRevision, ttlMs, limit, …
Ranges     {"prefix": P} or {"start": K, "end": K}; a delete rejects an empty "prefix", "start" or "end",
            and keeps the keys of locks and queues unless the range starts among them
Fences     in a put, delete or increment, "fence": "$QUORATE_FENCE" is equivalent to --fence, as is
            "fence": {"lock": L, "token": N}
Bytes      a string, or {"b64": "…"}; 64-bit numbers are strings of digits; no value may be null

Examples:
  quorate txn swap.json
  quorate txn <<'END'
  {"when": [{"key": "jobs/7/owner", "version": 0}],
   "do": [{"put": "jobs/7/owner", "value": "me"}, {"increment": "jobs/taken"}],
   "otherwise": [{"get": "jobs/7/owner"}]}
  END
  echo '{"do": [{"put": "nightly/done", "value": "yes", "fence": "'"$QUORATE_FENCE"'"}]}' | quorate txn`;

const COMPACT_EXAMPLES = `
Examples:
  quorate compact --all
  quorate compact 12345`;
