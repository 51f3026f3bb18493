/**
 * The command line of `npm run sim`. It uses the flag parsers and the output of `quorate`, but is no part of
 * it.
 */
import { Command, CommanderError, InvalidArgumentError } from 'commander';

import { MAX_TIMER_MS } from '../../../src/base/clock.ts';
import { UNITS } from '../../../src/base/units.ts';
import { addOutputFlag } from '../../../src/cli/arguments/client-flags.ts';
import { configureCommander, toUsageError } from '../../../src/cli/arguments/commander-setup.ts';
import {
  applyEnvVariables,
  choiceParser,
  integerParser,
  quantityParser,
} from '../../../src/cli/arguments/flags.ts';
import { wantsJson } from '../../../src/cli/run-program.ts';
import { EXIT, exitCodeOf } from '../../../src/cli/terminal/exit-codes.ts';
import { formatError, hasColor, toQuorateError } from '../../../src/cli/terminal/format-error.ts';
import type { Io } from '../../../src/cli/terminal/io.ts';
import { invalidArgumentError } from '../../../src/wire/errors.ts';
import type { SimFlags } from './flags.ts';
import { simulate } from './simulate.ts';

const MAX_SEED = 2 ** 32 - 1;
const MAX_SEEDS = 1_000_000;

/** Runs one command line and returns the exit code. Never throws. */
export async function runSimCommand(argv: readonly string[], io: Io): Promise<number> {
  const command = createSimCommand();
  configureCommander(command, io);
  try {
    rejectOptionsTakenByNpm(command, io.env);
    command.parse(argv, { from: 'user' });
    applyEnvVariables(command, io.env);
    return await simulate(command.opts<SimFlags>(), io);
  } catch (thrown) {
    if (thrown instanceof CommanderError && thrown.exitCode === 0) return EXIT.ok;
    const error =
      thrown instanceof CommanderError
        ? toUsageError(thrown, 'npm run sim -- --help lists the options')
        : toQuorateError(thrown);
    io.stderr.write(formatError(error, wantsJson(argv, io), hasColor(io.stderr, io.env)));
    return exitCodeOf(error);
  }
}

/**
 * Without `--`, npm keeps the options for itself and exports them as variables. The simulator would then run
 * ten random seeds instead of the requested one, and report that they passed.
 */
function rejectOptionsTakenByNpm(command: Command, env: Io['env']): void {
  const taken = command.options.find((option) => `npm_config_${option.name().replaceAll('-', '_')}` in env);
  if (taken === undefined) return;
  throw invalidArgumentError(
    `npm did not pass --${taken.name()} to the simulator`,
    'put -- before the options, as in npm run sim -- --seed 7',
  );
}

/** The simulation flags have no environment variables, so the command line alone determines a run. */
function createSimCommand(): Command {
  const command = new Command('npm run sim --')
    .description(
      'Run nodes and clients in a single process with a simulated clock, network and disk. A seed ' +
        'determines the cluster size, timing and faults, and always produces the same run. Each run is checked ' +
        'against Raft invariants and client-visible guarantees. Writes no files and opens no ports.',
    )
    .option('--seed <N>', 'first seed; default: random', integerParser(0, MAX_SEED))
    .option(
      '--seeds <N>',
      'number of consecutive seeds to run; default: unlimited with --until, 1 with --seed, else 10',
      integerParser(1, MAX_SEEDS),
    )
    .option('--minutes <M>', 'simulated minutes per seed; default 2', parseMinutes)
    .option('--nodes <N>', 'initial cluster size: 1, 3 or 5; default: chosen by the seed', parseClusterSize)
    .option(
      '--load <LOAD>',
      'full: about 50 operations per second; light: fewer, for long runs; heavy: adds requests with 100 keys, ' +
        'clients that do not read their responses, and nearly full disks; default full',
      choiceParser('full', 'light', 'heavy'),
    )
    .option(
      '--snapshots <WHEN>',
      'whether nodes take snapshots and compact their logs: often or never; default often',
      choiceParser('often', 'never'),
    )
    .option(
      '--reads <LEVELS>',
      'read consistency levels: "plain" (linearizable, local) or "every" (also bounded); default: chosen by the seed',
      choiceParser('every', 'plain'),
    )
    .option(
      '--watches <WHEN>',
      'whether some clients use watches: often or never; default: same as --snapshots',
      choiceParser('often', 'never'),
    )
    .option(
      '--locks <WHEN>',
      'whether some clients take a lock and write with its token: often or never; default: same as --watches',
      choiceParser('often', 'never'),
    )
    .option(
      '--extras <WHEN>',
      'enable the extended fault set: often or never (to replay older seeds); default: same as --locks',
      choiceParser('often', 'never'),
    )
    .option(
      '--protocols <SET>',
      'client protocols: websocket, or all to include HTTP and etcd; default websocket',
      choiceParser('all', 'websocket'),
    )
    .option(
      '--expiry <WHEN>',
      'whether some clients write keys with a TTL: often or never; default: often with wrong-clock or other-version, else never',
      choiceParser('often', 'never'),
    )
    .option('--faults <KINDS>', 'comma-separated fault types; default all', parseList)
    .option('--only <INDEXES>', 'indexes of the faults to inject, such as 3,9, or none', parseFaultIndexes)
    .option(
      '--until <TIME>',
      'wall-clock time limit for starting new runs, such as 90s, 10m or 2h',
      quantityParser('duration', 1, MAX_TIMER_MS),
    )
    .option('--twice', 'run every seed twice, and check that the runs are identical')
    .option('--fail-fast', 'stop at the first seed that violates an invariant')
    .option('--trace', 'print the events of every run on standard error')
    .option('--profile', 'print a CPU profile');
  return addOutputFlag(command).addHelpText('after', SIM_HELP);
}

function parseMinutes(text: string): number {
  const { s, m, d } = UNITS.duration;
  return quantityParser('duration', 6 * s, d, m)(text) / m;
}

function parseClusterSize(text: string): number {
  if (['1', '3', '5'].includes(text)) return Number(text);
  throw new InvalidArgumentError('it must be 1, 3 or 5.');
}

function parseList(text: string): readonly string[] {
  return text.split(',').map((word) => word.trim());
}

function parseFaultIndexes(text: string): readonly number[] {
  if (text === 'none') return [];
  const numbers = text.split(',').map((word) => (/^\d{1,9}$/.test(word.trim()) ? Number(word) : Number.NaN));
  if (!numbers.some(Number.isNaN)) return numbers;
  throw new InvalidArgumentError('it must be a list of numbers like 3,7,9, or none.');
}

const SIM_HELP = `
Examples:
  npm run sim
  npm run sim -- --until 10m --nodes 5
  npm run sim -- --seeds 100 --faults crash,partition,slow-disk
  npm run sim -- --seed 7 --only 3,9 --trace

If a seed violates an invariant, it is rerun with fewer faults to find those that cause the violation. The report
lists these faults and the command that replays the seed, and the exit code is 1. With -o json, the output has one
line for each seed that passes, one for each violation, and one for the summary.
Each seed runs longer than --minutes, because the cluster must then recover, and some fault types have a run of
their own. SIGINT and SIGTERM take effect after the current seed.
Use npm run -s sim to keep the banner of npm out of the output.`;
