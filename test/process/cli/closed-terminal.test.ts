/**
 * @module-tag long
 * @module-tag linux
 */
import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { freeAddresses } from '../../support/harness/free-ports.ts';
import { initWhile } from '../../support/harness/status.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
const WAIT_TIMEOUT_MS = 30_000;

// Guarantees: ENV-30
test('a node whose terminal closes stops gracefully, without an abort at the end', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-terminal-'));
  const ending = path.join(dir, 'exit-code');
  const [client = '', peer = ''] = await freeAddresses(2);
  const data = path.join(dir, 'n1');
  const node = `start --id n1 --data ${data} --cluster c --peers n1=${peer} --client ${client}`;
  // Only the shell receives the hangup, which ends its first wait.
  const passesOn = 'trap "kill -HUP $!" HUP; wait $!; wait $!';
  const line = `${process.execPath} ${MAIN} ${node} & ${passesOn}; echo $? > ${ending}`;
  const terminal = spawn('script', ['--quiet', '--command', line, '/dev/null']);
  try {
    const ready = new Promise<void>((resolve) => {
      terminal.stdout.on('data', (said: Buffer) => said.includes('"event":"ready"') && resolve());
    });
    await initWhile({ client }, ready);
    terminal.kill('SIGKILL');
    const code = await waitFor(
      'the end',
      async () => {
        const told = await readFile(ending, 'utf8').catch(() => '');
        return told === '' ? undefined : told;
      },
      WAIT_TIMEOUT_MS,
    );
    expect(code).toBe('0\n');
  } finally {
    terminal.kill('SIGKILL');
    await rm(dir, { recursive: true, force: true });
  }
});
