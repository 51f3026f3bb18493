/** The settings of the next start follow the unit of systemd. test/deploy/systemd.test.ts compares with systemd itself. */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseStartArgs } from '../../../src/cli/start/command.ts';
import { createNextSettingsReader } from '../../../src/cli/start/next-settings.ts';

const ARGS = ['start', '--standalone', '--data', '/data'];
const START = `ExecStart=env quorate ${ARGS.join(' ')}`;
const MAIN = 'lib/q.service';
const DROP_IN = 'etc/q.service.d/b.conf';

/** A node in the zone `first`. In the lines of a file, ROOT stands for the directory of the test. */
async function startedBy(unitLines = `${START}\nEnvironment=QUORATE_ZONE=first`) {
  const root = await mkdtemp(path.join(tmpdir(), 'quorate-unit-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const write = async (name: string, lines: string): Promise<void> => {
    await mkdir(path.dirname(path.join(root, name)), { recursive: true });
    await writeFile(path.join(root, name), `[Service]\n${lines.replaceAll('ROOT', root)}\n`);
  };
  await write(MAIN, unitLines);
  await writeFile(`${root}/variables`, 'QUORATE_ZONE = "listed"\n# QUORATE_ZONE=old\n');
  await writeFile(`${root}/node.json`, '{ "zone": "configured" }');
  const env = { QUORATE_ZONE: 'first' };
  const read = await createNextSettingsReader({
    input: { flags: parseStartArgs(ARGS, env).flags, env, file: null },
    config: undefined,
    args: ARGS,
    unit: { name: 'q.service', dirs: [`${root}/etc`, `${root}/lib`] },
    parse: parseStartArgs,
  });
  return { root, write, zone: async () => (await read()).zone };
}

test.each([
  ['Environment="A=b c" QUORATE_ZONE=second', 'second'],
  ['Environment=', null],
  ['Environment=\nEnvironment=QUORATE_CONFIG=ROOT/node.json', 'configured'],
  ['EnvironmentFile=ROOT/variables\nEnvironment=QUORATE_ZONE=second', 'listed'],
  [`ExecStart=\n${START} \\\n# a comment\n  --zone 'flagged'`, 'flagged'],
  ['[Unit]\nEnvironment=QUORATE_ZONE=second', 'first'],
  ['EnvironmentFile=-ROOT/missing\nExecStartPre=-/missing', 'first'],
  ['Environment="NODE_OPTIONS=--max_old_space_size=8192 --no-warnings"', 'first'],
  ['Environment="QUORATE_ZONE = second"', 'first'],
  ['WorkingDirectory=ROOT\nEnvironment=QUORATE_CONFIG=node.json', 'first'],
  ['PrivateTmp=true\nEnvironmentFile=/tmp/hidden-from-the-node', 'first'],
  ['Environment=QUORATE_ZONE=%H', 'first'],
  [`ExecStart=\n${START} $MORE`, 'first'],
  ['ExecStart=\nExecStart=sh -c "exec quorate start"', 'first'],
])('with the drop-in %j, the next zone is taken to be %s', async (lines, expected) => {
  const { write, zone } = await startedBy();
  await write(DROP_IN, lines);
  expect(await zone()).toBe(expected);
});

test.each([
  [START, 'more than one ExecStart'],
  ['ExecStart=', 'has no ExecStart'],
  [`ExecStart=\n${START} --zon a`, "unknown option '--zon'"],
  [`ExecStart=\n${START} --zone "a`, 'a quote that is not closed'],
  [`ExecStart=\n${START} --config ROOT/missing`, 'failed to read the configuration file'],
  ['ExecStart=\nExecStart=env quorate strat', "unknown command 'strat'"],
  ['ExecStart=\nExecStart=quorrate start', 'runs quorrate, which does not exist'],
  ['ExecStartPre=/missing', 'runs /missing'],
  ['EnvironmentFile=ROOT/missing', 'needs the EnvironmentFile'],
  ['Environment=QUORATE_LOG_LEVEL=loud', 'logLevel is "loud"'],
  ['Environment=NODE_OPTIONS=--max-old-space-size=8G', 'a size in MiB'],
  ['Environment=NODE_OPTIONS=--max-old-space-size=8', 'a size in MiB'],
  [`ExecStart=\n${START} --token=secret`, "'--token=…'"],
  ['Environment=NODE_OPTIONS=--max-old-size=8192', 'which Node.js rejects'],
])('the drop-in %j is a problem until it is removed', async (lines, problem) => {
  const { root, write, zone } = await startedBy();
  await write(DROP_IN, lines);
  await expect(zone()).rejects.toThrow(problem);
  await rm(path.join(root, DROP_IN));
  expect(await zone()).toBe('first');
});

test('drop-ins apply in the order of their names, and hide those of the same name in later directories', async () => {
  const { write, zone } = await startedBy();
  await write('lib/q.service.d/b.conf', START);
  await write(`${DROP_IN}.old`, START);
  await write(DROP_IN, 'Environment=QUORATE_ZONE=b');
  await write('etc/q.service.d/a.conf', 'Environment=QUORATE_ZONE=a');
  expect(await zone()).toBe('b');
});

test('a masked or deleted unit is a problem', async () => {
  const { root, zone } = await startedBy();
  await writeFile(path.join(root, MAIN), '');
  await expect(zone()).rejects.toThrow('is masked');
  await rm(path.join(root, MAIN));
  await expect(zone()).rejects.toThrow('was deleted');
});

test('a unit that has not started this process is ignored', async () => {
  const { write, zone } = await startedBy('ExecStart=sh -c cron');
  await write(DROP_IN, 'ExecStart=');
  expect(await zone()).toBe('first');
});

test('a variable counts that systemd had not loaded when the node started', async () => {
  const { zone } = await startedBy(`${START}\nEnvironment=QUORATE_ZONE=second`);
  expect(await zone()).toBe('second');
});

test('a unit that could not be checked at the start counts as soon as it can', async () => {
  const { write, zone } = await startedBy(`${START}\nEnvironment=QUORATE_ZONE=%H`);
  await write(MAIN, `${START}\nEnvironment=QUORATE_ZONE=second`);
  expect(await zone()).toBe('second');
});

test('a pipe as EnvironmentFile is not read', async () => {
  const { root, write, zone } = await startedBy();
  execFileSync('mkfifo', [`${root}/pipe`]);
  await write(DROP_IN, 'EnvironmentFile=ROOT/pipe');
  expect(await zone()).toBe('first');
});
