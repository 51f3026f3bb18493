import { afterEach, beforeEach, expect, test, vi } from 'vitest';

import { splitLine } from '../../../src/cli/arguments/command-words.ts';
import { ENDLESS_COMMANDS } from '../../../src/cli/arguments/waiting.ts';
import { buildProgram } from '../../../src/cli/program.ts';
import { Progress } from '../../../src/cli/terminal/progress.ts';
import { LoggedSteps, ProgressSteps } from '../../../src/cli/terminal/progress-steps.ts';
import type { ProgressTask } from '../../../src/cli/terminal/progress-task.ts';
import { screenAfter } from '../../support/screen.ts';
import { type FakeIo, fakeIo } from './fake-io.ts';

const IMPORT = { label: 'importing', unit: 'keys', total: 10_000 };

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance', 'Date'] }));
afterEach(() => void vi.useRealTimers());

/** Returns streams that are one terminal. */
function terminal(columns = 80, env: Record<string, string> = {}): FakeIo {
  const io = fakeIo({ columns, env });
  const write = io.stderr.write.bind(io.stderr);
  io.stdout.write = (chunk: string) => write(chunk);
  return io;
}

function screenOf(io: FakeIo): Promise<readonly string[]> {
  return screenAfter(io.captured.err(), io.stderr.columns);
}

/** Lets time pass, in which `task` completes 1,000 items per second. */
async function pass(ms: number, task?: ProgressTask): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 100) {
    vi.advanceTimersByTime(100);
    task?.advance(100);
    await vi.dynamicImportSettled();
  }
}

test('a bar appears after a second, with the count and the time left, and leaves nothing behind', async () => {
  const io = terminal();
  using progress = new Progress(io);
  const task = progress.start(IMPORT);
  await pass(900, task);
  expect(io.captured.err()).toBe('');
  await pass(2_100, task);
  expect(await screenOf(io)).toEqual([
    expect.stringMatching(/^importing \[={6}-{14}\] (?:2,900|3,000) of 10,000 keys, [78] s left$/u),
  ]);
  task.finish();
  expect(await screenOf(io)).toEqual([]);
  // Neither the cursor nor the wrapping of lines is switched.
  expect(io.captured.err()).not.toContain('\u001B[?');
});

test('without a total the count is shown, and the time goes on while no item completes', async () => {
  const io = terminal();
  using progress = new Progress(io);
  progress.start({ label: 'listing', unit: 'rows' }).advance(1_234);
  await pass(3_000);
  expect(await screenOf(io)).toEqual(['listing: 1,234 rows (3 s)']);
});

test('a total that has a cost is counted once, and only if the task is shown', async () => {
  const io = terminal();
  using progress = new Progress(io);
  const countTotal = vi.fn(() => Promise.resolve(50));
  progress.start({ label: 'listing', unit: 'keys', countTotal }).advance(25);
  await pass(900);
  expect(countTotal).not.toHaveBeenCalled();
  await pass(1_100);
  expect(countTotal).toHaveBeenCalledOnce();
  expect(await screenOf(io)).toEqual(['listing [==========----------] 25 of 50 keys (2 s)']);
});

test.each(['stdout', 'stderr'] as const)(
  'a line on %s replaces the bar, which returns below it',
  async (name) => {
    const io = terminal();
    using progress = new Progress(io);
    progress.start({ label: 'waiting for the cluster' });
    await pass(2_000);
    io[name].write('a\n');
    await pass(500);
    expect(await screenOf(io)).toEqual(['a']);
    await pass(1_500);
    expect(await screenOf(io)).toEqual(['a', 'waiting for the cluster (4 s)']);
  },
);

test('nothing is drawn over an unfinished line, or during a pause', async () => {
  const io = terminal();
  using progress = new Progress(io);
  progress.start(IMPORT);
  {
    using _ = progress.pause();
    await pass(2_000);
  }
  io.stdout.write('value without a newline');
  await pass(2_000);
  expect(io.captured.err()).toBe('value without a newline');
});

test.each([
  [50, /^importing: [\d,]+ of 10,000 keys, \d s left$/u],
  [40, /^importing: \d+%, \d s left$/u],
  [12, /^[\d,]+ of…$/u],
])('on %i columns the line is shortened, and never wraps', async (columns, line) => {
  const io = terminal(columns);
  using progress = new Progress(io);
  await pass(3_000, progress.start(IMPORT));
  expect(await screenOf(io)).toEqual([expect.stringMatching(line)]);
});

test("users' text cannot control the terminal, and wide characters do not wrap", async () => {
  const io = terminal(40);
  using progress = new Progress(io);
  progress.start({ label: 'a\u001B[2J', detail: `\n${'東'.repeat(15)}` });
  await pass(2_000);
  expect(await screenOf(io)).toEqual([expect.stringMatching(/^a\\x1b\[2J: \\n東+…$/u)]);
});

test('a dumb terminal gets a plain line every five seconds', async () => {
  const io = terminal(80, { TERM: 'dumb' });
  using progress = new Progress(io);
  await pass(7_000, progress.start(IMPORT));
  expect(await screenOf(io)).toEqual(['importing: 900 of 10,000 keys', 'importing: 5,900 of 10,000 keys']);
  expect(io.captured.err()).not.toContain('\u001B');
});

test('without a terminal nothing is printed, not even after an interruption', async () => {
  const io = fakeIo();
  using progress = new Progress(io);
  await pass(7_000, progress.start(IMPORT));
  progress.reportStop({ isInterrupted: true });
  expect(io.captured.err()).toBe('');
});

test.each([
  { ms: 500, isInterrupted: true, lines: ['stopped while importing: 500 of 10,000 keys'] },
  { ms: 500, isInterrupted: false, lines: [] },
  { ms: 2_000, isInterrupted: false, lines: ['stopped while importing: 2,000 of 10,000 keys'] },
  { ms: 10_000, isInterrupted: false, lines: [] },
])(
  'a stop after $ms ms (interrupted: $isInterrupted) leaves $lines',
  async ({ ms, isInterrupted, lines }) => {
    const io = terminal();
    using progress = new Progress(io);
    {
      using task = progress.start(IMPORT);
      await pass(ms, task);
    }
    progress.reportStop({ isInterrupted });
    expect(await screenOf(io)).toEqual(lines);
  },
);

test('a new step completes the previous one', async () => {
  const io = terminal();
  using progress = new Progress(io);
  using steps = new ProgressSteps(progress);
  steps.show({ label: 'copying', unit: 'keys', done: 5 });
  steps.show({ label: 'comparing', unit: 'bytes', done: 1_024, total: 4_096 });
  progress.reportStop({ isInterrupted: true });
  expect(await screenOf(io)).toEqual(['stopped while comparing: 1 KiB of 4 KiB']);
});

test('a restore without a terminal logs a line after its delay, and then every five seconds', () => {
  const io = fakeIo();
  using steps = new LoggedSteps(io.stderr, 2_000);
  for (let second = 0; second < 10; second += 1) {
    steps.progress(`second ${second}`, { label: 'loading' });
    vi.advanceTimersByTime(1_000);
  }
  expect(io.captured.err()).toBe('second 2\nsecond 7\n');
});

test.each(Object.keys(ENDLESS_COMMANDS))('the endless command %s exists', (name) => {
  const { path } = splitLine(
    buildProgram(fakeIo(), () => {}),
    name.split(' '),
  );
  expect(path.join(' ')).toBe(name);
});
