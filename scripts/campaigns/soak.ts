/**
 * Runs random faults for a given time, on real processes or containers:
 * `npm run soak -- --minutes 10 --on containers`
 *
 *   --minutes M     no scenario begins later; default 10
 *   --on WHAT       processes (default) or containers
 *   --clusters N    number of clusters at a time, each with its own client process; default 1
 *   --nodes N       only 3 or only 5; default: random
 *   --seed S        of the first scenario, the next has S + 1; random and printed by default
 *   --replay S      only this scenario, with the same faults in the same order. The nodes' timing can differ
 *   --out FILE      the report as JSON; default: in the temporary directory
 *
 * Exits with 1 if a guarantee was violated or a lane failed, and prints a replay command for each.
 *
 * With --ordinary, one cluster serves the same programs for the whole time (docs/internals/long-run.md). It
 * takes --minutes, --seed, and:
 *
 *   --fault-seconds S   the time from one fault to the next; default 180
 *   --out DIRECTORY     for the report, the plot, the samples and the logs; default: in the temporary
 *                       directory
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import type { SoakResult } from '../../test/faults/soak/soak-result.ts';
import { withEngine } from '../../test/support/engine/engine.ts';
import { EngineMissing } from '../../test/support/engine/missing.ts';
import { numberOf } from '../../test/support/number-of.ts';
import { runOrdinaryUse } from './support/ordinary-use.ts';
import { reportOf, tableOf } from './support/soak-report.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    on: { type: 'string', default: 'processes' },
    clusters: { type: 'string', default: '1' },
    nodes: { type: 'string' },
    seed: { type: 'string' },
    replay: { type: 'string' },
    out: { type: 'string' },
    ordinary: { type: 'boolean', default: false },
    'fault-seconds': { type: 'string', default: '180' },
  },
});

try {
  if (values.ordinary) process.exitCode = await ordinaryUse();
  else process.exitCode = values.on === 'containers' ? await withEngine(soak) : await soak({});
} catch (error) {
  if (!(error instanceof EngineMissing)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}

async function ordinaryUse() {
  if (values.on !== 'processes' || values.clusters !== '1' || (values.nodes ?? values.replay) !== undefined) {
    throw new Error('--ordinary takes only --minutes, --seed, --fault-seconds and --out');
  }
  const seed = numberOf('--seed', values.seed ?? `${randomInt(2 ** 31)}`);
  return await runOrdinaryUse({
    seed,
    durationMs: numberOf('--minutes', values.minutes) * 60_000,
    faultEveryMs: numberOf('--fault-seconds', values['fault-seconds']) * 1_000,
    out: path.resolve(values.out ?? path.join(tmpdir(), `quorate-soak-${seed}`)),
  });
}

async function soak(env: Readonly<Record<string, string>>): Promise<number> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-soak-'));
  const lanes = values.replay === undefined ? numberOf('--clusters', values.clusters) : 1;
  const firstSeed = numberOf('a seed', values.replay ?? values.seed ?? `${randomInt(2 ** 31)}`);
  const untilMs = Date.now() + numberOf('--minutes', values.minutes) * 60_000;
  process.stdout.write(
    `soak: ${lanes} ${lanes === 1 ? 'lane' : 'lanes'} on ${values.on}, first seed ${firstSeed}\n`,
  );
  // On a signal, the lanes finish their scenario and report its result. Ctrl-C reaches them too.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
  try {
    const codes = await Promise.all(
      Array.from({ length: lanes }, (_, lane) =>
        runLane(env, {
          cluster: values.on,
          ...(values.nodes === undefined ? {} : { nodes: numberOf('--nodes', values.nodes) }),
          firstSeed: firstSeed + lane,
          seedStep: lanes,
          untilMs,
          maxScenarios: values.replay === undefined ? 1_000_000 : 1,
          file: path.join(dir, `lane-${lane}.jsonl`),
        }),
      ),
    );
    const report = reportOf(await accountsIn(dir));
    const out = values.out ?? path.join(tmpdir(), `quorate-soak-${firstSeed}.json`);
    await writeFile(out, `${JSON.stringify(report, null, 2)}\n`);
    process.stdout.write(`\n${tableOf(report)}\n\nreport: ${out}\n`);
    return codes.every((code) => code === 0) && report.violations.length === 0 && report.scenarios > 0
      ? 0
      : 1;
  } finally {
    await rm(dir, { recursive: true });
  }
}

function runLane(env: Readonly<Record<string, string>>, lane: object): Promise<number> {
  return new Promise((resolve, reject) => {
    const vitest = path.join(root, 'node_modules', '.bin', 'vitest');
    const child = spawn(vitest, ['run', '--project', 'soak'], {
      cwd: root,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, ...env, QUORATE_SOAK: JSON.stringify(lane) },
    });
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 128));
  });
}

async function accountsIn(dir: string): Promise<readonly SoakResult[]> {
  const files = await readdir(dir);
  const texts = await Promise.all(files.map((file) => readFile(path.join(dir, file), 'utf8')));
  return texts.flatMap((text) => text.trim().split('\n')).map((line) => JSON.parse(line));
}
