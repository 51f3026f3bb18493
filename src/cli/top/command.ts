import type { Command } from 'commander';
import { addClientFlags, readClientFlags } from '../command/client-flags.ts';
import type { ExitCode } from '../terminal/exit-codes.ts';
import { parseDuration, integerParser } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

const REFRESH_MS = 1_000;
/** A node that does not respond within this time is shown as down. Each refresh waits for the slowest node. */
const NODE_TIMEOUT_MS = 1_000;

interface TopFlags {
  readonly every?: number;
  readonly limit?: number;
}

export function addTopCommand(parent: Command, io: Io, setExitCode: (code: ExitCode) => void): Command {
  return addClientFlags(parent.command('top'))
    .summary('Show live load statistics for all nodes')
    .description(
      "Show each node's lag in entries, requests and errors per second, median and 99th percentile latency, median log sync " +
        'time, event loop utilization and resident memory, followed by the findings of quorate doctor and recent leader ' +
        'changes. On a terminal, the screen refreshes until q or Ctrl-C. Otherwise each refresh prints one line per node, or one object with -o json.',
    )
    .option('--every <TIME>', 'refresh interval; default 1s', parseDuration)
    .option('--limit <N>', 'stop after this many refreshes', integerParser(1))
    .addHelpText('after', '\nExamples:\n  quorate top\n  quorate top --limit 1 -o json | jq .writesPerSecond')
    .action(async ({ every, limit }: TopFlags, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      const { runTop } = await import('./top.ts');
      const options = {
        connection,
        timeoutMs: Math.min(timeoutMs, NODE_TIMEOUT_MS),
        firstPollTimeoutMs: timeoutMs,
        everyMs: every ?? REFRESH_MS,
        maxPolls: limit ?? Number.POSITIVE_INFINITY,
      };
      setExitCode(await runTop(io, out, options));
    });
}
