/** Runs the programs that ../runner.ts asks for, one at a time. Each request and each response is a line of JSON. */
import { spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';

for await (const line of createInterface({ input: process.stdin })) {
  const { program, args, input } = JSON.parse(line);
  const { status, stdout, stderr, error } = spawnSync(program, args, { input, encoding: 'utf8' });
  const response = status === 0 ? { ok: true, text: stdout } : { ok: false, text: stderr ?? error?.message };
  process.stdout.write(`${JSON.stringify(response)}\n`);
}
