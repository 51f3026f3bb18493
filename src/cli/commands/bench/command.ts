/** Defines `bench`. */
import { type Command, Option } from 'commander';

import { UNITS } from '../../../base/units.ts';
import { addClientFlags, readClientFlags } from '../../arguments/client-flags.ts';
import {
  choiceParser,
  integerParser,
  parseDuration,
  quantityParser,
  utf8Parser,
} from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { BenchFlags, BenchOperation } from './bench.ts';

type RunInterruptible = (task: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;

export function addBenchCommand(parent: Command, io: Io, runInterruptible: RunInterruptible): void {
  const bench = parent
    .command('bench')
    .summary('Measure cluster throughput and latency')
    .description(
      'Benchmark puts, then linearizable gets, from this host. Test keys use a random prefix and are deleted ' +
        'afterward. They are attached to a lease, so they expire if the command is killed. The load slows other ' +
        'clients, and each put adds a revision to the retained history.',
    )
    .argument('[OPERATION]', 'put or get; default: both', choiceParser('put', 'get'))
    .addOption(
      new Option('--duration <TIME>', 'duration per operation').argParser(parseDuration).default(5_000, '5s'),
    )
    .option('--concurrency <N>', 'requests in flight', integerParser(1, 1_024), 64)
    .option('--keys <N>', 'number of keys', integerParser(1, 100_000), 1_000)
    .option('--value-bytes <BYTES>', 'value size', quantityParser('size', 0, UNITS.size.MiB, 1), 256)
    .option('--prefix <PREFIX>', 'base prefix for test keys', utf8Parser('prefix'), 'quorate-bench/');
  addClientFlags(bench)
    .addHelpText('after', BENCH_EXAMPLES)
    .action(async (operation: BenchOperation | undefined, flags: BenchFlags) => {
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
  quorate bench put --concurrency 1            # sequential write latency
  quorate bench --prefix app/ --duration 30s   # for a user restricted to app/`;
