/** What an unset shell variable or empty input does to each command. */
import type { Command, Option } from 'commander';
import { describe, expect, test } from 'vitest';

import { buildProgram, runCli } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

function leavesOf(
  command: Command,
  path: readonly string[],
): { path: readonly string[]; command: Command }[] {
  if (command.commands.length === 0) return [{ path, command }];
  return command.commands.flatMap((each) => leavesOf(each, [...path, each.name()]));
}

const newProgram = (): Command => buildProgram(fakeIo(), () => {});
const COMMANDS = leavesOf(newProgram(), []);

/** Valid values for the parsers of all arguments and required flags. */
const SAMPLES = ['1', '1s', '1/1', 'put', 'bash', 'leader-pause'];

function sampleFor({ parseArg }: Pick<Option, 'parseArg'>): string {
  const isValid = (sample: string): boolean => {
    try {
      parseArg?.(sample, undefined);
      return true;
    } catch {
      return false;
    }
  };
  return SAMPLES.find(isValid) ?? expect.unreachable('a sample is valid');
}

/** Whether the line passes all checks before the command's action, which is not run. */
async function reachesAction(path: readonly string[], words: readonly string[]): Promise<boolean> {
  const program = newProgram();
  for (const { command } of leavesOf(program, [])) command.action(() => {});
  return await program.parseAsync([...path, ...words], { from: 'user' }).then(
    () => true,
    () => false,
  );
}

function validLineOf({ registeredArguments, options }: Command): { flags: string[]; args: string[] } {
  const flags = options.flatMap((each) => (each.mandatory ? [`${each.long}=${sampleFor(each)}`] : []));
  return { flags, args: registeredArguments.map(sampleFor) };
}

describe('in all commands', () => {
  test('an empty string is accepted only where it is harmless', async () => {
    const accepted: string[] = [];
    for (const { path, command } of COMMANDS) {
      const { flags, args } = validLineOf(command);
      expect(await reachesAction(path, [...flags, ...args]), path.join(' ')).toBe(true);
      const lines = [
        ...command.registeredArguments.map((each, at) => ({ name: each.name(), words: args.with(at, '') })),
        ...command.options
          .filter(({ required, optional }) => required || optional)
          .map(({ long = '' }) => ({ name: long, words: [...args, long, ''] })),
      ];
      for (const { name, words } of lines) {
        if (await reachesAction(path, [...flags, ...words])) accepted.push([...path, name].join(' '));
      }
    }
    expect(accepted).toEqual([
      'certs --clients', // issues fewer certificates
      'scan PREFIX',
      'watch PREFIX',
      'lock COMMAND',
      'elect COMMAND',
      'locks PREFIX',
      'queue list PREFIX',
      'complete-words WORD',
    ]);
  }, 60_000);

  test('a flag without its value does not take the next flag as one', async () => {
    const accepted: string[] = [];
    for (const { path, command } of COMMANDS) {
      const { flags, args } = validLineOf(command);
      for (const { long = '' } of command.options.filter(({ required }) => required)) {
        if (await reachesAction(path, [...flags, ...args, long, long])) {
          accepted.push([...path, long].join(' '));
        }
      }
    }
    expect(accepted).toEqual([]);
  }, 60_000);

  test('a help or version flag among several arguments is a usage error', async () => {
    const accepted: string[] = [];
    for (const { path, command } of COMMANDS) {
      const { flags, args } = validLineOf(command);
      if (args.length < 2) continue;
      for (const line of args.flatMap((_, at) => ['-h', '--help', '-V'].map((flag) => args.with(at, flag)))) {
        const words = [...path, ...flags, ...line];
        if ((await runCli(words, fakeIo())) !== 2) accepted.push(words.join(' '));
      }
    }
    expect(accepted).toEqual([]);
  }, 60_000);

  // Before adding to this list, check what the command does if an unset variable drops the value.
  test('a value is optional only if its omission overwrites and deletes nothing', () => {
    const optional = COMMANDS.flatMap(({ path, command: { registeredArguments, options } }) =>
      [
        ...registeredArguments.filter(({ required }) => !required).map((each) => each.name()),
        ...options
          .filter((each) => each.optional && !each.required && !each.flags.includes('BOOLEAN'))
          .map(({ long }) => long),
      ].map((name) => [...path, name].join(' ')),
    );
    const requiresFlagInstead = [
      'member add ID',
      'delete KEY',
      'revert REVISION',
      'lease revoke ID',
      'fence remove PREFIX',
      'session close ID',
      'compact REVISION',
      'queue retry ID',
      'queue remove ID',
      'context use NAME',
    ];
    const onlyReads = [
      'export keys FILE',
      'scan PREFIX',
      'watch PREFIX',
      'lease limit N',
      'locks PREFIX',
      'queue list PREFIX',
      'complete-words WORD',
    ];
    const others = [
      'drill FAULT',
      'bench OPERATION', // uses its own keys
      'snapshot restore FILE', // changes only a corrupt directory, and keeps its files
      'increment N', // adds 1
      'txn FILE', // requires a transaction on standard input
    ];
    expect(optional.toSorted()).toEqual([...requiresFlagInstead, ...onlyReads, ...others].toSorted());
  });
});

async function quorate(store: StoreNode, words: readonly string[], input = '', env = {}) {
  const io = fakeIo({ input, env: { QUORATE_ENDPOINTS: store.node.url, ...env } });
  return { code: await runCli(words, io), out: io.captured.out(), err: io.captured.err() };
}

test.each([
  ['put k', 'the remaining lines of a loop\n', "missing required argument 'VALUE'"],
  [
    'put k ',
    '',
    'VALUE is empty\nhint: check for an unset shell variable; to write an empty value, add --allow-empty',
  ],
  ['set k -- ', '', 'VALUE is empty'],
  ['put --allow-empty  v', '', 'KEY is empty'],
  ['put k --allow-empty', '', "missing required argument 'VALUE'"],
  ['put k -', '', 'standard input is empty'],
  ['put k -', ' \n', 'standard input is only whitespace'],
  [
    'put k v --access-token --if-absent',
    '',
    '--access-token requires a value, but is followed by --if-absent',
  ],
  ['put k -h', '', '-h is in the place of VALUE\nhint: use -- before a value that starts with a dash'],
  ['put k --help --if-absent', '', '--help is in the place of VALUE'],
  ['put -h v', '', '-h is in the place of KEY'],
  ['put k -V', '', 'unknown option'],
  ['increment k -h', '', '-h is in the place of N'],
  ['lock job ls -l -h', '', '-h is in the place of COMMAND'],
  ['delete', '', 'requires one of KEY, --prefix PREFIX and --all'],
  ['delete --prefix --all', '', '--prefix requires a value'],
  ['delete --prefix=', '', '--prefix is empty'],
  ['revert k', '', 'specify either REVISION or --previous'],
  ['compact', '', 'specify either REVISION or --all'],
  ['import', '{"key": "k", "value": "other"}\n', "missing required argument 'FILE'"],
  ['import -', '', 'the input is empty'],
  ['txn', '', 'standard input is empty'],
  ['txn', '{"do": [{"delete": {"prefix": ""}}]}', 'the "prefix" of a delete is empty'],
  ['txn', '{"do": [{"delete": {"prefix": {"b64": ""}}}]}', 'the "prefix" of a delete is empty'],
  ['txn', '{"do": [{"delete": {"start": "", "end": "z"}}]}', 'the "start" of a delete is empty'],
  ['access apply -', '# generated\n\n', 'standard input is empty or has only comments'],
  ['lock -- env true', '', 'NAME is missing before --'],
  ['lock --label job -- env true', '', 'NAME is missing before --'],
  ['context set prod --user ann:', '', 'the user name or password is empty'],
  ['lease revoke', '', 'specify either ID or --principal'],
  ['fence remove', '', 'specify either PREFIX or --principal'],
  ['session close', '', 'specify either ID or --principal'],
  ['queue retry q', '', 'specify either ID or --all'],
  ['queue remove q', '', 'specify either ID or --all'],
])('%s with the input %j changes nothing', async (line, input, problem) => {
  await using store = await StoreNode.start();
  await quorate(store, ['put', 'k', 'old']);
  await quorate(store, ['put', 'k', 'new']);
  const { code, err } = await quorate(store, line.split(' '), input);
  expect(err).toContain(problem);
  expect({ code, revision: store.revision }).toEqual({ code: 2, revision: 3 });
});

test.each(['put -h', 'put --help', 'put --help --all', 'put --timeout 1s -h', 'put k v --help', 'get k -h'])(
  '%s prints the help',
  async (line) => {
    const io = fakeIo();
    expect(await runCli(line.split(' '), io)).toBe(0);
    expect(io.captured.out()).toContain('Usage: quorate');
  },
);

test('put writes an empty value with --allow-empty, and a flag takes any value after =', async () => {
  await using store = await StoreNode.start();
  expect(await quorate(store, ['put', '--allow-empty', '--', '--all', ''])).toMatchObject({ code: 0 });
  for (const input of ['', ' \n']) {
    expect(await quorate(store, ['put', 'k', '-', '--allow-empty'], input)).toMatchObject({ code: 0 });
    expect(await quorate(store, ['get', 'k'])).toMatchObject({ code: 0, out: input });
  }
  expect(await quorate(store, ['get', '--', '--all'])).toMatchObject({ code: 0, out: '' });
  expect((await quorate(store, ['delete', '--prefix=--all'])).out.trim()).toBe('1');
});

test.each(['QUORATE_ENDPOINTS', 'QUORATE_CONTEXT'])(
  'an empty %s does not select the default cluster, but a flag overrides it',
  async (variable) => {
    const io = fakeIo({ env: { [variable]: '', QUORATE_TIMEOUT: '100ms' } });
    expect(await runCli(['get', 'k'], io)).toBe(2);
    expect(io.captured.err()).toContain(`${variable} is set but empty`);
    await using store = await StoreNode.start();
    const line = ['put', 'k', 'v', '--endpoints', store.node.url];
    expect(await quorate(store, line, '', { [variable]: '' })).toMatchObject({ code: 0 });
  },
);
