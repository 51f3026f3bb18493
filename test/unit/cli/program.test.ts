import { closeSync, openSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import type { Command } from 'commander';
import { describe, expect, test, vi } from 'vitest';

import { collectOptions, findCommand } from '../../../src/cli/arguments/command-words.ts';
import { maskSecrets } from '../../../src/cli/arguments/secrets.ts';
import { CLIENT_COMMANDS, clientCommandsFor } from '../../../src/cli/client-commands.ts';
import { addAllCommands, buildProgram, runCli } from '../../../src/cli/program.ts';
import { type AddCommands, createProgram } from '../../../src/cli/run-program.ts';
import { CLIENT_COMMAND_NAMES } from '../../../src/cli/select-program.ts';
import { getResponse, record, ScriptedNode } from '../client/scripted-node.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

async function quorate(line: string, options: Parameters<typeof fakeIo>[0] = {}) {
  const io = fakeIo(options);
  const code = await runCli(line === '' ? [] : line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

describe('usage errors exit with 2, and standard error contains the mistake and where to find help', () => {
  test.each([
    ['frobnicate', "unknown command 'frobnicate'", 'quorate --help'],
    ['statsu', "unknown command 'statsu'", 'Did you mean status?'],
    // The suggestion may not be the intended command.
    ['bet a b', "unknown command 'bet'", 'quorate --help'],
    ['--endpoints a:1 statsu', "unknown command 'statsu'", 'Did you mean status?'],
    ['incr k', "unknown command 'incr'", 'Did you mean increment?'],
    ['version', "unknown command 'version'", 'Did you mean --version?'],
    ['keys', "unknown command 'keys'", 'Did you mean scan?'],
    ['rm k', "unknown command 'rm'", 'Did you mean delete?'],
    ['member rm n1', "unknown command 'rm'", 'Did you mean remove?'],
    ['help move-leader', "unknown command 'move-leader'", 'Did you mean transfer?'],
    ['transfer n2', 'too many arguments', 'Did you mean transfer --to n2?'],
    // No name is close enough for a suggestion.
    ['restart', "unknown command 'restart'", 'hint: quorate --help'],
    ['put k v --if-exist', "unknown option '--if-exist'", 'hint: quorate put --help'],
    ['put k', "missing required argument 'VALUE'", 'or - to read it from standard input'],
    ['--limit 1 get k', "unknown option '--limit'", 'quorate get --help'],
    ['certs --dir -', 'it must be a directory', 'quorate certs --help'],
    ['lease grnt 30s', "unknown command 'grnt'", 'quorate lease --help'],
    ['locks a --name b', 'specify either PREFIX or --name', 'quorate locks --help'],
    ['locks --name b --kind election', '--name shows only locks', 'quorate locks --help'],
    ['inspect snapshot package.json', 'not a data directory', 'quorate snapshot verify package.json'],
    ['help statsu', "unknown command 'statsu'", 'quorate --help'],
    ['help lease grnt', "unknown command 'grnt'", 'quorate lease --help'],
    [
      'lease grant 30',
      'invalid TIME "30": it must be a duration (ms, s, m, h, d) from 100ms',
      'quorate lease grant --help',
    ],
    ['snapshot save', "missing required argument 'FILE'", 'quorate snapshot save --help'],
    ['start --heartbeat 3', "unknown option '--heartbeat'", 'Did you mean --heartbeat-ms?'],
    ['start --name n1', "unknown option '--name'", 'an etcd flag; use --id'],
    ['start -data-dir=d', "unknown option '-data-dir", 'use --data with a new directory'],
    ['start --id n1 --peer-key-file=k', "unknown option '--peer-key-file'", 'use --tls'],
    ['start --experimental-watch-progress-notify-interval=5s', 'unknown option', 'use --watch-progress-ms'],
    ['start --client-cert-allowed-hostname=a', 'unknown option', 'quorate access apply'],
    ['start --peer-cert-allowed-cn=a', 'unknown option', 'a CA that signs only for this cluster'],
    ['start --trusted-ca-file=a', 'unknown option', '--require-client-certificate'],
    ['start --client-crl-file=a', 'unknown option', 'CRL files are not read'],
    ['start --cipher-suites=a', 'unknown option', '--tls-cipher-list'],
    ['start --tls-min-version=TLS1.3', 'unknown option', 'only TLS 1.3 suites'],
    ['start --enable-grpc-gateway=false', 'unknown option', 'cannot be disabled'],
    ['snapshot restore f --name n1 --data-dir d', "required option '--peers", 'restore once'],
    ['snapshot restore f --peers n1=a:1 --initial-cluster=x', 'unknown option', 'restore once'],
    ['start --pre-vote', "unknown option '--pre-vote'", 'with no equivalent'],
    ['config print --initial-cluster a=b', "unknown option '--initial-cluster'", 'use --peers'],
    ['/usr/local/bin/etcd --name n1', 'unknown command', 'in place of etcd, use the start command'],
    ['--initial-cluster a=b', 'unknown option', 'in place of etcd, use the start command'],
    ['get k --name n1', "unknown option '--name'", 'quorate get --help'],
    ['start --cluter x', "unknown option '--cluter'", 'Did you mean --cluster?'],
    ['get', "missing required argument 'KEY'", 'quorate get --help'],
    ['get a b', 'too many arguments', 'quorate get --help'],
    ['get k --password=secret', "unknown option '--password'", 'quorate get --help'],
    ['quorate://ann:secret@a', 'unknown command (not shown', 'quorate --help'],
    ['put k two words', 'too many arguments', 'quote values that contain spaces'],
    ['put k -v', 'unknown option (not shown', 'use -- before a value that starts with a dash'],
    ['put k v -V', "unknown option '-V'", 'use -- before a value that starts with a dash'],
    ['lease revoke 5 --version', "unknown option '--version'", 'quorate lease revoke --help'],
    ['put k v --if-revision x', 'it must be an integer of at least 0', 'quorate put --help'],
    ['get k --level eventual', 'it must be one of linearizable, bounded, local', 'quorate get --help'],
    ['get k -o xml', 'invalid --output "xml": it must be one of table, json, raw', 'quorate get --help'],
    ['get k --timeout 3h', 'it must be a duration (ms, s, m, h, d) from 1ms to 10m', 'quorate get --help'],
    [
      'get k --timeout 5',
      'invalid --timeout "5": it must be a duration (ms, s, m, h, d) from 1ms to 10m',
      'quorate get --help',
    ],
    ['get k --endpoints', 'argument missing', 'quorate get --help'],
    ['increment k 1.5', 'it must be a signed 64-bit integer', 'quorate increment --help'],
    ['increment k 9223372036854775808', 'it must be a signed 64-bit integer', 'quorate increment --help'],
    [
      'get k --level bounded',
      '--max-staleness is required for --level bounded and invalid for other levels',
      '',
    ],
    [
      'scan --level local --max-staleness 1s',
      '--max-staleness is required for --level bounded and invalid for other levels',
      '',
    ],
    ['resolve 5', 'invalid OPERATION "5": it must be SESSION/SEQUENCE', 'quorate resolve --help'],
    ['delete', 'delete requires one of KEY, --prefix PREFIX and --all', ''],
    ['delete k --prefix p', 'delete requires one of KEY, --prefix PREFIX and --all', ''],
    ['delete --prefix p --if-revision 3', '--if-revision requires KEY', ''],
    ['scan --count --limit 2', '--count cannot be used with --limit', ''],
    // Results from `--data "$DIR"` with a misspelled variable. It would be the working directory.
    ['demo --port 65530 --data=', 'invalid --data "": it must be a path', 'quorate demo --help'],
    ['snapshot save ', 'invalid FILE "": it must be a path', 'quorate snapshot save --help'],
    [
      'snapshot restore f --peers p --dir=',
      'invalid --dir "": it must be a path',
      'quorate snapshot restore --help',
    ],
    ['demo --nodes 0', 'it must be an integer from 1 to 9', 'quorate demo --help'],
    ['demo --port 65530', '3 nodes from port 65530 would need port 65551', '--port must not exceed 65514'],
  ])('quorate %s', async (line, sentence, hint) => {
    const { code, out, err } = await quorate(line);
    expect(err).toMatch(/^error\[INVALID_ARGUMENT\]: /);
    expect(err).toContain(sentence);
    expect(err).toContain(hint);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  const PEM = '-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----';
  test.each([
    [['put', 'k', PEM], 'use -- before a value that starts with a dash'],
    [['put', 'k', ...PEM.split(/\s/u)], 'unknown option (not shown'],
    [['put', 'k', '--secret'], 'unknown option (not shown'],
    [['put', 'k', '--ttl', '1s', '--secret=='], 'unknown option (not shown'],
    [['put', 'k', 'v', '-secret'], 'unknown option (not shown'],
    [['put', '--if-absnt', 'k', 'secret'], 'Did you mean --if-absent?'],
    [['put', 'k', '-osecret'], 'invalid --output: it must be one of table, json, raw'],
    [['put', 'k', '--ttl', 'secret'], 'invalid --ttl: it must be a duration'],
    [['put', 'k', 'secret\uFFFD'], 'the value is not valid UTF-8'],
    [['put', 'k', 'my', 'secret'], 'Expected 2 arguments but got 3\n'],
    [['put', 'k', '--', '-a', PEM], 'Expected 2 arguments but got 3\n'],
    [['access', 'token', 'revoke', '--secret'], 'unknown option (not shown'],
    [['access', 'password', 'ann', 'secret'], 'Expected 1 argument but got 2\n'],
    [['get', 'k', "--pass=it's\nsecret"], "unknown option '--pass'\n"],
    [['get', 'k', '-psecret'], 'unknown option (not shown'],
    [['get', 'k', '--user', 'ann', '--secret'], 'unknown option (not shown'],
    [['--user=ann', 'secret', 'get', 'k'], 'unknown command (not shown'],
    [['transfer', '--user', 'ann', 'secret'], 'Did you mean transfer --to …?'],
    [['help', 'ann:secret'], 'unknown command (not shown'],
    [['get', 'k', '--timeout', PEM], 'invalid --timeout: it must be a duration'],
    [['increment', 'k', 'ann:secret'], 'invalid N: it must be a signed 64-bit integer'],
    [['lock', 'job', 'mysql', '-psecret'], 'use -- before'],
    [['txn', '{"do": [{"put": "k", "value": "secret"}]}'], 'FILE does not accept the contents of a file'],
    [['access', 'revoke', '--', PEM], 'CERTIFICATE does not accept the contents of a file'],
    [
      ['init', '--access', 'user a all\npassword a secret'],
      '--access does not accept the contents of a file',
    ],
    [['get', 'k', '--endpoints', 'https://ann:secret@a'], 'unsupported URL scheme'],
  ])('quorate %j does not quote what may be a secret', async (words, problem) => {
    const io = fakeIo();
    expect(await runCli(words, io)).toBe(2);
    expect(io.captured.err()).toContain(problem);
    expect(io.captured.err().replace('may be a secret', '')).not.toMatch(/secret|BEGIN/u);
  });

  // `d/\xe8` and `d/\xe9` reach a program as the same text.
  test.each([
    ['put d/\uFFFD x', 'key', 'binary key, use txn'],
    ['put d \uFFFD', 'value', 'use standard input'],
    ['get \uFFFD', 'key', 'binary key, use txn'],
    ['increment \uFFFD', 'key', 'binary key, use txn'],
    ['delete \uFFFD', 'key', 'binary key, use txn'],
    ['delete --prefix \uFFFD', 'prefix', 'binary prefix, use txn'],
    ['scan \uFFFD', 'prefix', 'binary prefix, use txn'],
    ['watch \uFFFD', 'prefix', 'binary prefix, use txn'],
    ['watch --key \uFFFD', 'key', 'binary key, use txn'],
    ['fence set \uFFFD lock', 'fenced prefix', 'db.fences in the SDK'],
    ['fence remove \uFFFD', 'fenced prefix', 'db.fences in the SDK'],
    ['lock \uFFFD true', 'name', 'UTF-8'],
    ['elect e --value \uFFFD -- true', 'text', 'UTF-8'],
  ])('quorate %s, typed as bytes that are not UTF-8', async (line, what, hint) => {
    const { code, err } = await quorate(line);
    expect(err).toMatch(
      new RegExp(
        `^error\\[INVALID_ARGUMENT\\]: the ${what}${what === 'value' ? '' : ' "[^"]*"'} is not valid UTF-8.*\\nhint: .*${hint}`,
      ),
    );
    expect(code).toBe(2);
  });

  test('without a command, the complete help is printed on standard error', async () => {
    const { code, out, err } = await quorate('');
    expect(err).toContain('quorate demo');
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  test('with -o json the error is one JSON line', async () => {
    const restore = 'snapshot restore nowhere --peers n1=127.0.0.1:1 --dir restored -o json';
    for (const line of ['delete -o json', 'delete --output=json', 'get -o=json', restore]) {
      const { err } = await quorate(line);
      expect(JSON.parse(err)).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not-applied' });
    }
    const { err } = await quorate('get', { env: { QUORATE_OUTPUT: 'json' } });
    expect(JSON.parse(err)).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect((await quorate('get -- -o json')).err).toMatch(/^error\[/);
  });

  test('an environment variable with an invalid value is reported by name', async () => {
    const { code, err } = await quorate('get k', { env: { QUORATE_TIMEOUT: 'soon' } });
    expect(err).toContain(
      'invalid QUORATE_TIMEOUT "soon": it must be a duration (ms, s, m, h, d) from 1ms to 10m',
    );
    expect(code).toBe(2);
  });
});

test.each([
  ['--user a:secret get k', '--user *** get k'],
  ['watch --access-token=secret', 'watch --access-token=***'],
  ['status --endpoints quorate://a:secret@h:1', 'status --endpoints quorate://h:1'],
  [
    'import etcd --from=http://a:secret@h --from-user a:secret',
    'import etcd --from=http://h --from-user ***',
  ],
  ['export etcd --to-user a:secret', 'export etcd --to-user ***'],
  ['context set a --access-token secret', 'context set a --access-token ***'],
  ['lock a -- quorate get k --user a:secret', 'lock a -- quorate get k --user ***'],
  ['--timeout 1s put k secret', 'put ***'],
  ['access token revoke secret', 'access token revoke ***'],
  ['start --id n1 --client=h:1', 'start --id n1 --client=h:1'],
])('the process list shows "%s" as "%s"', (line, shown) => {
  const program = buildProgram(fakeIo(), () => {});
  expect(maskSecrets(program, line.split(' ')).join(' ')).toBe(shown);
});

test('the process list shows no flag with a secret, also of a command that is not defined', () => {
  const options = collectOptions(buildProgram(fakeIo(), () => {}));
  const secret = options.filter(({ flags }) => /\b(?:VALUE|TOKEN|PASSWORD|URL)\b/u.test(flags));
  const line = ['lock', 'a', '--', 'quorate', ...secret.map(({ long }) => `${long}=http://a:secret@h`)];
  const shown = maskSecrets(
    createProgram(clientCommandsFor('lock'), fakeIo(), () => {}),
    line,
  );
  expect(line).toContain('--from-user=http://a:secret@h');
  expect(shown.filter((word) => word.includes('secret'))).toEqual([]);
});

function namesDefinedBy(add: AddCommands): readonly string[] {
  return createProgram(add, fakeIo(), () => {}).commands.flatMap((each) => [each.name(), ...each.aliases()]);
}

describe('settings of a node', () => {
  // Guarantees: ENV-9
  test('a missing configuration file fails the start with 1, after which a supervisor tries again', async () => {
    const { code, out, err } = await quorate('start --config /nowhere.json');
    expect(err).toMatch(/^error\[RESOURCE_UNAVAILABLE\]: failed to read the configuration file/);
    expect({ code, out }).toEqual({ code: 1, out: '' });
  });

  test.each([
    ['start', 'id is not set'],
    ['start --id n1 --data d --cluster c --peers n2=127.0.0.1:7401', 'peers does not include this node'],
    ['start --id n1 --data d --cluster c --peers n1=0.0.0.0:7401', 'reachable from other hosts'],
    ['config print --heartbeat-ms 5', 'heartbeatMs is "5" (from --heartbeat-ms)'],
  ])('quorate %s exits with 2 and CONFIG_INVALID', async (line, sentence) => {
    const { code, out, err } = await quorate(line);
    expect(err).toMatch(/^error\[CONFIG_INVALID\]: /);
    expect(err).toContain(sentence);
    expect({ code, out }).toEqual({ code: 2, out: '' });
  });

  test.each(['start', 'config print'])(
    'quorate %s names every etcd variable, but not its value',
    async (line) => {
      const env = {
        ETCD_ROOT_PASSWORD: 'secret',
        ETCD_DATA_DIR: '/secret',
        ETCD_MAX_TXN_OPS: '9',
        ETCD_PRE_VOTE: '1',
      };
      const { code, err } = await quorate(line, { env });
      expect(code).toBe(2);
      expect(err).toContain('ETCD_ROOT_PASSWORD is an etcd setting; authentication is off');
      expect(err).toContain('ETCD_DATA_DIR is an etcd setting; use --data');
      expect(err).toContain('ETCD_MAX_TXN_OPS is an etcd setting; replace ETCD_ with QUORATE_');
      expect(err).toContain('ETCD_PRE_VOTE is an etcd setting with no equivalent');
      expect(err).not.toContain('secret');
    },
  );

  test('the variables of Services, links and clients are not mistaken for settings of etcd', async () => {
    const env = {
      ETCD_PORT: 'tcp://10.0.0.1:2379',
      ETCD_PROXY_SERVICE_HOST: '10.0.0.1',
      ETCD_DISCOVERY_PORT_2379_TCP_ADDR: '10.0.0.1',
      ETCD_NAME: '/web/etcd',
      ETCD_ENDPOINTS: 'http://etcd:2379',
      ETCD_VERSION: '3.5',
      ETCD_DATA_DIR: '',
    };
    expect(await quorate('config print', { env })).toMatchObject({ code: 0, err: '' });
  });

  test('config print shows each setting with its value and source on one line', async () => {
    const env = { QUORATE_ID: 'n7' };
    const { code, out } = await quorate('config print --heartbeat-ms 40ms --insecure -o json', { env });
    const rows = out
      .trimEnd()
      .split('\n')
      .map((line): unknown => JSON.parse(line));
    expect(code).toBe(0);
    expect(rows).toContainEqual({ key: 'id', value: 'n7', source: 'variable', name: 'QUORATE_ID' });
    expect(rows).toContainEqual({ key: 'heartbeatMs', value: '40', source: 'flag', name: '--heartbeat-ms' });
    expect(rows).toContainEqual({ key: 'insecure', value: 'true', source: 'flag', name: '--insecure' });
    expect(rows).toContainEqual({ key: 'data', value: null, source: 'default', name: 'default' });
  });

  test('every command has help', async () => {
    const namesOf = ({ commands }: Command, path: readonly string[]): readonly string[] =>
      commands.flatMap((each) => [
        [...path, each.name()].join(' '),
        ...namesOf(each, [...path, each.name()]),
      ]);
    const names = namesOf(
      buildProgram(fakeIo(), () => {}),
      [],
    );
    expect(names.length).toBeGreaterThan(20);
    for (const name of names.filter((each) => !each.endsWith('help'))) {
      const { code, out } = await quorate(`${name} --help`);
      expect({ name, code, isUsage: out.startsWith('Usage: ') }).toEqual({ name, code: 0, isUsage: true });
    }
  });

  test('the entry and the table of client commands have the names that the commands define', () => {
    for (const [names, add] of CLIENT_COMMANDS) expect(namesDefinedBy(add)).toEqual(names.split(' '));
    expect(namesDefinedBy(clientCommandsFor('--timeout'))).toEqual(CLIENT_COMMAND_NAMES);
  });

  test('a line that starts with a client command defines no other', () => {
    expect(namesDefinedBy(clientCommandsFor('del'))).toEqual(['delete', 'del']);
  });

  test('a client command has the same help in both programs', async () => {
    for (const name of CLIENT_COMMAND_NAMES) {
      const [alone, amongAll] = [clientCommandsFor(name), addAllCommands].map((add) => {
        const command = findCommand(
          createProgram(add, fakeIo(), () => {}),
          name,
        );
        return [command, ...(command?.commands ?? [])].map((each) => each?.helpInformation());
      });
      expect(alone?.[0]).toContain('Usage: quorate ');
      expect(alone).toEqual(amongAll);
    }
  });

  test('there is help for all levels of commands', async () => {
    const asked = await quorate('help lease grant');
    const flagged = await quorate('lease grant --help');
    expect(asked).toEqual(flagged);
    expect(asked.out).toContain('Usage: quorate lease grant');
  });

  test.each([80, 100])('the help fits %i columns, and names every command', async (columns) => {
    const { out } = await quorate('--help', { columns });
    const lines = out.trimEnd().split('\n');
    expect(lines.filter((line) => line.length > columns)).toEqual([]);
    const names = buildProgram(fakeIo(), () => {}).commands.map((each) => each.name());
    expect(names.filter((name) => !out.split(/[\s,.]/u).includes(name))).toEqual(['complete-words']);
  });

  test.each(['help --all', '--help --all'])('%s describes the rare commands too', async (line) => {
    expect(await quorate(line)).toMatchObject({ code: 0, out: expect.stringMatching(/^ {2}transfer /mu) });
  });

  test('what the short help leaves out is still suggested and completed', async () => {
    expect((await quorate('transfre')).err).toContain('Did you mean transfer?');
    expect((await quorate('complete-words -- transf')).out).toMatch(/^transfer\t/u);
    expect((await quorate('complete-words -- start --heart')).out).toMatch(/^--heartbeat-ms\t/u);
    expect((await quorate('complete-words -- help start --')).out).toMatch(/^--all\t/u);
  });

  test('the help of start lists the usual settings, and says where the others are', async () => {
    const { out } = await quorate('start --help');
    const settings = out.match(/(?<=^ {2})--(?!config)\S+/gmu);
    expect(settings).toContain('--peers');
    expect(settings).not.toContain('--min-election-timeout-ms');
    expect(out).toContain('quorate help start --all');
  });

  test('the full help of start contains every flag with its variable', async () => {
    const { code, out } = await quorate('help start --all');
    expect(code).toBe(0);
    expect(out).toContain('--min-election-timeout-ms');
    expect(out.replaceAll(/\s+/g, ' ')).toContain('[QUORATE_MIN_ELECTION_TIMEOUT_MS]');
    expect(out).not.toContain('exit-with-parent');
    expect(out.replaceAll(/\s+/g, ' ')).toContain(
      'Keep it when the node moves to another host or loses its data',
    );
  });
});

test.each(['get a', 'put a b', 'lock a --timeout 300ms -- true'])(
  '%s without a cluster explains how to start one',
  async (line) => {
    const { code, err } = await quorate(line, {
      env: { QUORATE_ENDPOINTS: '127.0.0.1:1', QUORATE_TIMEOUT: '300ms' },
    });
    expect(err).toMatch(
      /^error\[UNAVAILABLE\]: (?:lock "a": )?no endpoint could be reached \(127.0.0.1:1: connect ECONNREFUSED\)\n/u,
    );
    expect(err).toContain(
      'hint: is the cluster running? Set --endpoints or QUORATE_ENDPOINTS to its client addresses,',
    );
    expect(code).toBe(5);
  },
);

test('status without a cluster exits with 5 and names the endpoints that it tried', async () => {
  const { code, out, err } = await quorate('status --endpoints quorate://127.0.0.1:1 --timeout 2s');
  expect(err).toContain('error[UNAVAILABLE]: no node responded (tried 127.0.0.1:1 ');
  expect({ code, out }).toEqual({ code: 5, out: '' });
});

test('put with - reads standard input to its end, and says so', async () => {
  await using store = await StoreNode.start();
  const stdin = new PassThrough();
  const io = { ...fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } }), stdin };
  const ended = runCli(['put', 'a', '-'], io);
  await vi.waitFor(
    () => expect(io.captured.err()).toBe('still waiting for the end of standard input\n'),
    10_000,
  );
  expect(store.revision).toBe(1);
  stdin.end('x');
  expect(await ended).toBe(0);
  expect(store.revision).toBe(2);
});

test('a whole line in quotes is not a command, and the hint contains the correct form', async () => {
  await using store = await StoreNode.start();
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  expect(await runCli(['lock', 'a', '--', 'echo hi'], io)).toBe(2);
  expect(io.captured.err()).toContain("spawn echo … ENOENT\nhint: for a shell command use sh -c '…'");
});

test('a directory is rejected as a value', async () => {
  await using store = await StoreNode.start();
  const directory = openSync('.', 'r');
  const stdin = Object.assign(new PassThrough().end(), { fd: directory });
  const io = { ...fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } }), stdin };
  expect(await runCli(['put', 'a', '-'], io)).toBe(2);
  closeSync(directory);
  expect(io.captured.err()).toContain('standard input is a directory');
  expect(store.revision).toBe(1);
});

test('only the flags for the connection and the output have variables, apart from the settings of a node', () => {
  const { commands } = buildProgram(fakeIo(), () => {});
  const options = commands
    .filter((each) => !['start', 'config'].includes(each.name()))
    .flatMap(collectOptions);
  const variables = options.flatMap(({ description }) => /\[QUORATE_(\w+)\]$/u.exec(description)?.[1] ?? []);
  expect([...new Set(variables)].toSorted().join(' ')).toBe(
    'ACCESS_TOKEN CONTEXT ENDPOINTS FROM_USER OUTPUT TIMEOUT TLS TO_USER USER',
  );
});

test('-o and --output name the format in every command', () => {
  const options = collectOptions(buildProgram(fakeIo(), () => {}));
  const flags = options
    .filter(({ short, long }) => short === '-o' || long === '--output')
    .map((each) => each.flags);
  expect(new Set(flags)).toEqual(new Set(['-o, --output <FORMAT>']));
});

test('--timeout covers connecting and the response together', async () => {
  const timeoutMs = 60_000;
  const lateMs = 200;
  const left: number[] = [];
  await using node: ScriptedNode = await ScriptedNode.start({
    hello: (_message, to) => void setTimeout(() => to.send(node.welcome()), lateMs),
    read: (message, to) => {
      left.push(message.timeoutMs);
      to.send(getResponse(message, [record('k', 'v')]));
    },
  });
  const { code, out } = await quorate(`get k -o raw --timeout ${timeoutMs}ms --endpoints ${node.url}`);
  expect({ code, out }).toEqual({ code: 0, out: 'v' });
  expect(left).toHaveLength(1);
  // Timers can be up to a millisecond early.
  expect(left[0]).toBeLessThan(timeoutMs - lateMs + 2);
});

test('invalid endpoints are a usage error', async () => {
  const { code, err } = await quorate('status --endpoints http://127.0.0.1:7400');
  expect(err).toContain('error[INVALID_ARGUMENT]');
  expect(code).toBe(2);
});

test('--version prints the version of the package', async () => {
  const { code, out } = await quorate('--version');
  expect(out).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(code).toBe(0);
});
