/** Defines `bench`. */
import type { Command } from 'commander';
import { addClientFlags, readClientFlags } from '../command/client-flags.ts';
import { choiceParser, flagWithoutEnv, integerParser, parseDuration, utf8Parser } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { BenchFlags, Operation } from './bench.ts';

type RunInterruptible = (task: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;

export function addBenchCommand(parent: Command, io: Io, runInterruptible: RunInterruptible): void {
  const bench = parent
    .command('bench')
    .summary('measure the throughput and latency of a cluster')
    .description(
      'Measure puts, and then linearizable gets, from this machine. The command uses only keys below a new random ' +
        'prefix, and deletes them at the end. They have a lease, so they are also deleted if the command is killed. ' +
        'The load slows other clients, and each put uses up a revision of the history that the cluster keeps.',
    )
    .argument('[OPERATION]', 'only put or get', choiceParser('put', 'get'))
    .addOption(
      flagWithoutEnv('--duration <TIME>', 'how long each operation is measured', parseDuration).default(
        5_000,
        '5s',
      ),
    )
    .addOption(flagWithoutEnv('--concurrency <N>', 'requests in flight', integerParser(1, 1_024)).default(64))
    .addOption(flagWithoutEnv('--keys <N>', 'number of keys', integerParser(1, 100_000)).default(1_000))
    .addOption(
      flagWithoutEnv('--value-bytes <N>', 'size of a value', integerParser(0, 1024 * 1024)).default(256),
    )
    .addOption(
      flagWithoutEnv('--prefix <PREFIX>', 'what the random prefix begins with', utf8Parser('prefix')).default(
        'quorate-bench/',
      ),
    );
  addClientFlags(bench)
    .addHelpText('after', BENCH_EXAMPLES)
    .action(async (operation: Operation | undefined, flags: BenchFlags) => {
      const { runBench } = await import('./bench.ts');
      const operations = operation === undefined ? (['put', 'get'] as const) : [operation];
      await runInterruptible((interrupt) =>
        runBench({ ...readClientFlags(bench, io), io, interrupt }, operations, flags),
      );
    });
}

const BENCH_EXAMPLES = `
Examples:
  quorate bench
  quorate bench put --concurrency 1            # the latency of one write at a time
  quorate bench --prefix app/ --duration 30s   # with permissions only below app/`;
