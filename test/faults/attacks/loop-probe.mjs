/**
 * Loaded into a node with `NODE_OPTIONS=--import …/loop-probe.mjs`. Writes the long turns of the node's event
 * loop to a file in the directory `QUORATE_LOOP_PROBE`: a line for each, with the time at its end
 * (milliseconds since 1970) and its milliseconds of CPU time. Elapsed time would also depend on other
 * processes.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import path from 'node:path';

const LOOK_EVERY_MS = 5;
const LONG_MS = 20;
const dir = process.env['QUORATE_LOOP_PROBE'];

if (dir !== undefined && process.platform === 'linux') {
  let beforeMs = mainThreadMs();
  setInterval(() => {
    const nowMs = mainThreadMs();
    if (nowMs - beforeMs >= LONG_MS) {
      appendFileSync(path.join(dir, String(process.pid)), `${Date.now()} ${nowMs - beforeMs}\n`);
    }
    beforeMs = nowMs;
  }, LOOK_EVERY_MS).unref();
}

/** CPU time of the thread that runs JavaScript. It is the first field of schedstat, in nanoseconds. */
function mainThreadMs() {
  const [running = ''] = readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ');
  return Number(running) / 1e6;
}
