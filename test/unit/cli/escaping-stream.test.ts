import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

import { runProgram } from '../../../src/cli/run-program.ts';
import { Output } from '../../../src/cli/terminal/output.ts';

const RED = '\u001b[31mred';
const ESCAPED = String.raw`\x1b[31mred`;

test('whatever a command writes to standard error is escaped', async () => {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  await runProgram(
    (program, { io }) => void program.command('say').action(() => void io.stderr.write(`${RED}\n`)),
    ['say'],
    { stdin, stdout, stderr, env: {} },
  );
  expect(String(stderr.read())).toBe(`${ESCAPED}\n`);
});

test('the text of a cell cannot set a color, also on a terminal with colors', async () => {
  const stream = new PassThrough();
  const out = new Output(stream, { format: 'table', color: true, lines: true });
  await out.printOne({ json: null, raw: '', cells: [RED] });
  await out.printMany(['A', 'B'], [{ json: null, raw: '', cells: [RED, { text: 'up', style: 'green' }] }]);
  const [sentence, , row] = (await text(stream.end())).split('\n');
  expect([sentence, row]).toEqual([ESCAPED, `${ESCAPED}  \u001b[32mup\u001b[39m`]);
});
