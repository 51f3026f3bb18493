/** Runs in a separate process, so that it can be killed: `write DIRECTORY` or `open DIRECTORY`. */
import { randomBytes } from 'node:crypto';
import { writeSync } from 'node:fs';

import { systemClock } from '../../../src/base/system-clock.ts';
import { openDataDirectory } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { MEMBERS, writeToLog } from '../../unit/storage/log-calls.ts';
import { apply, modelOf, stepAt, writeFor } from './model.ts';

/** Writes synchronously, so that the output is complete even if the process is killed right after. */
function say(line: string): void {
  writeSync(1, `${line}\n`);
}

const { schedule } = systemClock;

async function main(mode: string, dir: string, from: number): Promise<void> {
  const directory = await openDataDirectory({ path: dir, nodeId: 'n1', randomBytes, schedule });
  const log = await directory.openLog(MEMBERS);
  say('open');
  if (mode !== 'write') return;
  let model = await modelOf(log);
  for (let seq = from; ; seq++) {
    const write = writeFor(model, await stepAt(seq), seq);
    await writeToLog(log, write);
    say(String(seq));
    model = apply(model, write);
  }
}

try {
  await main(process.argv[2] ?? '', process.argv[3] ?? '', Number(process.argv[4] ?? 1));
} catch (error) {
  say(QuorateError.is(error) ? error.code : String(error));
}
