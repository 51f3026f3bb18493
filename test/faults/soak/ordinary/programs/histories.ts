/**
 * Runs the workload of the fault matrix, and checks that it is linearizable. Each history has new clients and
 * keys, so the cost of a check does not grow with the run.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { type ClientOperation, checkBlackBox } from '../../../../simulator/linearizability/index.ts';
import { hasResponse, Recorder } from '../../../scenarios/recorder.ts';
import { USUAL_LOAD, Workload } from '../../../scenarios/workload.ts';
import { check, done, Program, send } from './program.ts';

const HISTORY_MS = 15_000;
/** About a second. */
const MAX_STEPS = 1_000_000;

const program = new Program();
await using db = await program.connect();
const nodes = program.settings.nodes.map((node) => ({ ...node, tls: program.settings.login.tls }));
let count = 0;

await program.repeat(0, async () => {
  const recorder = new Recorder();
  const workload = new Workload({ nodes }, recorder, {
    ...USUAL_LOAD,
    rate: 2,
    roaming: 1,
    prefix: prefixOf(count),
  });
  await sleep(HISTORY_MS);
  await workload.stop();
  const verdict = checkBlackBox(recorder.history(), { maxSteps: MAX_STEPS, hint });
  if (verdict.type === 'legal') done('linearizable operations', recorder.recorded.filter(hasResponse).length);
  else if (verdict.type === 'illegal') check(false, verdict.refutation.report);
  else send({ type: 'error', code: 'history not decided' });
  count += 1;
  // The deletion may take effect late, so it must not cover the next history.
  await db.delete({ start: prefixOf(0), end: prefixOf(count) });
});

function prefixOf(history: number): string {
  return `histories/${String(history).padStart(8, '0')}/`;
}

function hint({ outcome }: ClientOperation): number {
  return outcome.type === 'ok' ? outcome.output.revision : Infinity;
}
