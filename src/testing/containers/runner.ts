/**
 * Runs commands in a container through one process that stays there. The engine's own `exec` for
 * each command would delay every fault, and scenarios measure from the moment at which they ask for it.
 */
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';

import type { EngineContainer } from './engine.ts';

/** Returns the command's standard output. Rejects with its standard error if it fails. */
export type CommandRunner = (program: string, args: readonly string[], input?: string) => Promise<string>;

/** Runs one command at a time. Each request and each response is a line of JSON. */
const RUNNER = `
readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const { program, args, input } = JSON.parse(line);
  const { status, stdout, stderr, error } = child_process.spawnSync(program, args, { input, encoding: 'utf8' });
  console.log(JSON.stringify(status === 0 ? { ok: true, text: stdout } : { ok: false, text: stderr ?? error?.message }));
});`;

/** The process exits with the container. */
export async function startRunner(container: EngineContainer): Promise<CommandRunner> {
  const streams = { AttachStdin: true, AttachStdout: true, AttachStderr: true };
  const exec = await container.exec({ Cmd: ['node', '--eval', RUNNER], ...streams });
  const stream = await exec.start({ hijack: true, stdin: true });
  const output = new PassThrough();
  container.modem.demuxStream(stream, output, process.stderr);
  // 'close' follows an error, and fails the open requests.
  stream.on('error', () => {}).once('close', () => output.end());
  const responses = createInterface({ input: output })[Symbol.asyncIterator]();
  return async (program, args, input = '') => {
    stream.write(`${JSON.stringify({ program, args, input })}\n`);
    // The responses come in the order of the requests.
    const response = await responses.next();
    if (response.done === true) throw new Error(`cannot run ${program}: the container exited`);
    const { ok, text } = JSON.parse(response.value);
    if (ok !== true) throw new Error(`${program} ${args.join(' ')} failed in its container:\n${text}`);
    return String(text);
  };
}
