/**
 * Tests nodes in slow, incomplete or unusual host environments. docs/operate/node-behavior.md has the table.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  chmod,
  chown,
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { Agent, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { EtcdConnection } from '../../support/etcd/connection.ts';
import { RANGE } from '../../support/etcd/methods.ts';
import { compileLibrary } from '../../support/faults/compile-library.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { initWhile } from '../../support/harness/status.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { TestAuthority, writeKeys } from '../../support/test-authority.ts';
import { openSocketWithHello } from '../../support/wire-client.ts';
import { MAIN, RunningCommand } from '../cli/cli-process.ts';

const ROOT = path.resolve(MAIN, '../../..');
const READY = /"event":"ready"/u;
const CTRL_C = Buffer.of(0x03);
const CTRL_S = Buffer.of(0x13);
const CTRL_Q = Buffer.of(0x11);
const run = promisify(execFile);

interface Place {
  readonly dir: string;
  readonly data: string;
  readonly client: string;
  /** The arguments of `start` for a one-node cluster. */
  readonly args: readonly string[];
}

async function place(): Promise<Place> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-surroundings-'));
  onTestFinished(async () => await rm(dir, { recursive: true }));
  const [client = '', peer = ''] = await freeAddresses(2);
  const data = path.join(dir, 'data');
  const args = ['start', '--id', 'n1', '--data', data, '--cluster', 'one', '--peers', `n1=${peer}`];
  return { dir, data, client, args: [...args, '--client', client] };
}

/** Returns the status of a put on a new connection, or 0 if that connection fails. */
async function put(client: string): Promise<number> {
  const sent = request(`http://${client}/v1/kv/a`, { method: 'PUT', agent: false }).on('error', () => {});
  return await once(sent.end('b'), 'response').then(
    ([response]) => response.resume().statusCode,
    () => 0,
  );
}

async function takesWrite(client: string): Promise<void> {
  await waitFor('a write', async () => ((await put(client)) === 200 ? true : undefined), 30_000);
}

function shell(script: string): readonly string[] {
  return ['sh', '-c', script, 'sh'];
}

async function descriptorsOf({ pid }: RunningCommand): Promise<number> {
  return (await readdir(`/proc/${pid}/fd`)).length;
}

/**
 * Opens connections one after the other, which stay open until the test ends. The node may reject or close
 * them.
 */
async function crowd(client: string, kind: 'silent' | 'HTTP' | 'WebSocket', count: number): Promise<void> {
  const [host, port] = client.split(':');
  const open = async (): Promise<Pick<Socket, 'destroy'> | { terminate(): void }> => {
    if (kind === 'WebSocket') return await openSocketWithHello(client);
    const socket = connect(Number(port), host).on('error', () => {});
    await once(socket, 'connect');
    if (kind === 'silent') return socket;
    socket.write(`GET /livez HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    await Promise.race([once(socket, 'data'), once(socket, 'close')]);
    return socket;
  };
  for (let opened = 0; opened < count; opened += 1) {
    const socket = await open().catch(() => null);
    if (socket !== null) {
      onTestFinished(() => {
        if ('terminate' in socket) socket.terminate();
        else socket.destroy();
      });
    }
  }
}

// Guarantees: ENV-1
test('connections of every kind leave descriptors for files, and metrics and the log show the limit', {
  tags: ['long', 'linux'],
}, async () => {
  const there = await place();
  await using node = new RunningCommand(there.args, {}, MAIN, ['prlimit', '--nofile=256']);
  await initWhile(there, node.waitForStdout(READY));
  const idle = await descriptorsOf(node);
  for (const kind of ['HTTP', 'WebSocket', 'HTTP', 'silent'] as const) {
    await crowd(there.client, kind, 150);
    // The margin is for files that the node has open for a moment.
    expect(await descriptorsOf(node), kind).toBeLessThan(idle + 128 + 8);
  }
  await takesWrite(there.client);
  await node.waitForStderr(/the limit of 256 open files allows only 96 client connections/u);
  await node.waitForStderr(/client connection limit reached/u);
  const metrics = await (await fetch(`http://${there.client}/metrics`)).text();
  expect(metrics).toMatch(/^process_max_fds 256$/mu);
  expect(metrics).toMatch(/^quorate_max_connections 96$/mu);
  expect(metrics).toMatch(/^quorate_connections_over_limit_total [1-9]/mu);
});

// Guarantees: ENV-2
test('a node follows a limit of open files that is lowered below its connections, and raised again', {
  tags: ['linux', 'long'],
}, async () => {
  const there = await place();
  await using node = new RunningCommand(there.args, {}, MAIN, ['prlimit', '--nofile=1024']);
  await initWhile(there, node.waitForStdout(READY));
  await crowd(there.client, 'WebSocket', 400);
  await run('prlimit', ['--pid', String(node.pid), '--nofile=256:1024']);
  await node.waitForStderr(/the limit of 256 open files/u);
  await takesWrite(there.client);
  await run('prlimit', ['--pid', String(node.pid), '--nofile=1000:1024']);
  await node.waitForStderr(/the limit of 1000 open files allows only 558 client connections/u);
});

// Guarantees: ENV-3
test.for([
  ['the log', []],
  ['a snapshot', ['--snapshot-log-bytes', '1048576']],
  ['values beyond the memory budget', ['--memory-budget-bytes', '1048576']],
] as const)(
  'a node outlives a moment without any free file descriptor, in which it needs a file for %s',
  { tags: ['linux', 'long'] },
  async ([, flags]) => {
    const there = await place();
    await using node = new RunningCommand([...there.args, ...flags], {}, MAIN, ['prlimit', '--nofile=1024']);
    await initWhile(there, node.waitForStdout(READY));
    // All requests use one connection, because the node cannot accept another.
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    const putLarge = async (key: number): Promise<unknown> => {
      const sent = request(`http://${there.client}/v1/kv/${key}`, { method: 'PUT', agent });
      const [response] = await once(sent.end(randomBytes(500_000)), 'response');
      return response.resume().statusCode;
    };
    expect(await putLarge(0)).toBe(200);
    await run('prlimit', ['--pid', String(node.pid), '--nofile=3:1024']);
    // The length of the fault.
    const healed = pause(2_000).then(() => run('prlimit', ['--pid', String(node.pid), '--nofile=1024:1024']));
    // LevelDB begins a new file after 4 MiB.
    for (let key = 1; key < 12; key += 1) expect(await putLarge(key)).toBe(200);
    await healed;
    node.signal('SIGTERM');
    expect(await node.ended).toMatchObject({ code: 0 });
  },
);

/**
 * Returns the variables that give a process the name service of name-service.c. All names lead to the host of
 * `client`.
 */
async function nameService({ dir, client }: Pick<Place, 'dir' | 'client'>): Promise<Record<string, string>> {
  return {
    LD_PRELOAD: await compileLibrary('name-service', dir),
    QUORATE_TEST_NAMES: dir,
    QUORATE_TEST_ADDRESS: client.split(':')[0] ?? '',
  };
}

// Guarantees: ENV-4
test.for([
  ['n3', 'n2'],
  ['n1', 'n3'],
] as const)(
  'while the name of a member gets no response, the others find each other after a restart: %s is down, %s restarts',
  { tags: ['cc', 'long'] },
  async ([down, restarted]) => {
    const { dir } = await place();
    const addresses = await freeAddresses(6);
    const env = await nameService({ dir, client: addresses[0] ?? '' });
    const plans = ['n1', 'n2', 'n3'].map((id, at) => ({
      id,
      client: addresses[at] ?? '',
      peer: addresses[at + 3] ?? '',
    }));
    const peers = plans.map(({ id, peer }) => `${id}=${id}.quorate.test:${peer.split(':')[1]}`).join();
    const planOf = (id: string): (typeof plans)[number] =>
      plans.find((plan) => plan.id === id) ?? expect.unreachable();
    const start = (id: string): RunningCommand => {
      const flags = { ...planOf(id), data: path.join(dir, id), cluster: 'names', peers };
      const node = new RunningCommand(
        ['start', ...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value])],
        env,
      );
      onTestFinished(async () => await node[Symbol.asyncDispose]());
      return node;
    };
    const nodes = new Map(plans.map(({ id }) => [id, start(id)]));
    await initWhile(planOf('n1'), Promise.all([...nodes.values()].map((node) => node.waitForStdout(READY))));
    await writeFile(path.join(dir, `${down}.quorate.test.silent`), '');
    await nodes.get(down)?.[Symbol.asyncDispose]();
    // By the second restart, the node that keeps running has dialed the silent name several times.
    for (let restart = 0; restart < 2; restart += 1) {
      await nodes.get(restarted)?.[Symbol.asyncDispose]();
      nodes.set(restarted, start(restarted));
      await takesWrite(planOf(restarted).client);
    }
  },
);

// Guarantees: ENV-5
test('a node that starts while the names of two members get no response reaches the other members', {
  tags: ['cc', 'long'],
}, async () => {
  const { dir } = await place();
  const addresses = await freeAddresses(10);
  const [client = ''] = addresses;
  const env = await nameService({ dir, client });
  const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const peers = ids.map((id, at) => `${id}=${id}.quorate.test:${addresses[at + 5]?.split(':')[1]}`).join();
  const start = (id: string, at: number): RunningCommand => {
    const own = {
      id,
      client: addresses[at] ?? '',
      peer: addresses[at + 5] ?? '',
      data: path.join(dir, id),
    };
    const flags = Object.entries({ ...own, cluster: 'names', peers });
    const node = new RunningCommand(
      ['start', ...flags.flatMap(([flag, value]) => [`--${flag}`, value])],
      env,
    );
    onTestFinished(async () => await node[Symbol.asyncDispose]());
    return node;
  };
  const nodes = ids.map(start);
  await initWhile({ client }, Promise.all(nodes.map((node) => node.waitForStdout(READY))));
  for (const id of ['n2', 'n3']) await writeFile(path.join(dir, `${id}.quorate.test.silent`), '');
  for (const node of nodes.slice(0, 3)) await node[Symbol.asyncDispose]();
  // n1 dials all others, in the order of their ids.
  start('n1', 0);
  await takesWrite(client);
});

// Guarantees: ENV-4
test('in an application that uses the SDK, a name without a response delays no other look-up', {
  tags: ['cc'],
}, async () => {
  const there = await place();
  const { dir } = there;
  const env = await nameService(there);
  await writeFile(path.join(dir, 'n3.quorate.test.silent'), '');
  const program = path.join(dir, 'program.mjs');
  await writeFile(
    program,
    `import { lookup } from 'node:dns/promises';
    import { connect } from '${path.join(ROOT, 'dist/client/index.js')}';
    await Promise.allSettled([1, 2, 3].map(() => connect('quorate://n3.quorate.test:1', { timeoutMs: 100 })));
    console.log((await lookup('other.quorate.test')).address);`,
  );
  await using running = new RunningCommand([], env, program);
  await running.waitForStdout(/^127\./u);
});

// Guarantees: ENV-16
test('a running node needs none of its installed files', { tags: ['long'] }, async () => {
  const there = await place();
  const installed = path.join(there.dir, 'package');
  for (const name of ['package.json', 'dist/bin', 'dist/console']) {
    await cp(path.join(ROOT, name), path.join(installed, name), { recursive: true });
  }
  await symlink(path.join(ROOT, 'node_modules'), path.join(installed, 'node_modules'));
  const inPackage = shell(`cd ${installed} && exec "$@"`);
  await using node = new RunningCommand(
    there.args,
    {},
    path.join(installed, 'dist/bin/quorate.js'),
    inPackage,
  );
  await initWhile(there, node.waitForStdout(READY));
  await rm(installed, { recursive: true });

  const body = JSON.stringify({ key: 'YQ==', value: 'Yg==' });
  expect((await fetch(`http://${there.client}/v3/kv/put`, { method: 'POST', body })).status).toBe(200);
  using etcd = new EtcdConnection(there.client);
  expect((await etcd.call(RANGE, { key: Buffer.from('a') })).kvs).toHaveLength(1);
  for (const page of ['/console/page.js', '/metrics', '/v1/status', '/v1/snapshot']) {
    const response = await fetch(`http://${there.client}${page}`, {
      headers: { [ADMIN_REQUEST_HEADER]: '1' },
    });
    await response.arrayBuffer();
    expect(response.status, page).toBe(200);
  }
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
});

// Guarantees: ENV-13, ENV-24
test('a node waits for its certificates and the directory of its audit file', {
  tags: ['long'],
}, async () => {
  const there = await place();
  const at = (name: string): string => path.join(there.dir, name);
  const files = ['--audit-file', at('logs/audit')];
  await using node = new RunningCommand([...there.args, '--tls', at('tls'), ...files]);
  const authority = new TestAuthority();
  await node.waitForStderr(/RESOURCE_UNAVAILABLE.*waiting to start: failed to write the audit log/u);
  await mkdir(at('logs'));
  await node.waitForStderr(/quorate certs --dir.*waiting to start: failed to read a TLS file/u);
  // A certificate from the future, as on a machine whose clock is not set yet.
  await writeKeys(at('tls'), authority.keys('n1', 'node', -2));
  await node.waitForStderr(/waiting to start: .*is not valid before/u);
  await writeKeys(at('tls'), authority.keys('n1'));
  await node.waitForStderr(/"msg":"listening"/u);
});

// Guarantees: ENV-7
test('a node waits for its own host name', { tags: ['cc', 'long'] }, async () => {
  const there = await place();
  const absent = path.join(there.dir, 'n1.quorate.test.absent');
  await writeFile(absent, '');
  const client = there.client.replace(/^[^:]+/u, 'n1.quorate.test');
  await using node = new RunningCommand(
    [...there.args, '--client', client, '--insecure'],
    await nameService(there),
  );
  await node.waitForStderr(/waiting to start: cannot listen on n1\.quorate\.test/u);
  await rm(absent);
  await initWhile(there, node.waitForStdout(READY));
});

// Guarantees: ENV-7
test('a node waits for its address until it is stopped; on a terminal it exits with 1 immediately', {
  tags: ['linux'],
}, async () => {
  const args = [...(await place()).args, '--client', '192.0.2.1:7400', '--insecure'];
  await using node = new RunningCommand(args);
  await using onTerminal = new RunningCommand(args, {}, MAIN, shell('exec script -qec "$*" /dev/null'));
  await node.waitForStderr(/waiting to start: cannot listen on 192\.0\.2\.1/u);
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
  expect(await onTerminal.ended).toMatchObject({
    code: 1,
    out: expect.stringContaining('RESOURCE_UNAVAILABLE'),
  });
});

// Only root can give a file to another user. The tag `mount` implies root.
// Guarantees: ENV-18, ENV-25
test('a node uses a volume and an audit file that belong to another user and to its group', {
  tags: ['mount', 'long'],
}, async () => {
  const there = await place();
  const audit = path.join(there.dir, 'audit');
  for (const name of ['lost+found', '.snapshot', 'before-restore']) {
    await mkdir(path.join(there.data, name), { recursive: true });
  }
  await writeFile(audit, '');
  for (const [file, mode] of [
    [there.data, 0o2775],
    [audit, 0o660],
  ] as const) {
    await chown(file, 10_001, 0);
    await chmod(file, mode);
  }
  const withoutPrivileges = ['setpriv', '--bounding-set=-all', '--inh-caps=-all'];
  for (let start = 0; start < 2; start += 1) {
    await using node = new RunningCommand(
      [...there.args, '--audit-file', audit],
      {},
      MAIN,
      withoutPrivileges,
    );
    await initWhile(there, node.waitForStdout(READY));
    await node.waitForStderr(
      /is accessible to other users \(mode 775\), and its permissions could not be changed/u,
    );
    await takesWrite(there.client);
  }
  for (const name of ['log', 'quorate.identity', 'quorate.watermark']) {
    expect((await stat(path.join(there.data, name))).mode & 0o077, name).toBe(0);
  }
});

// Guarantees: ENV-27
test('a node whose output is not read serves, and exits when it is stopped', {
  tags: ['linux', 'long'],
}, async () => {
  const there = await place();
  const pipe = path.join(there.dir, 'pipe');
  const intoFullPipe = shell(`mkfifo ${pipe}; exec 1<>${pipe} 2>&1; head -c 65536 /dev/zero; exec "$@"`);
  await using node = new RunningCommand(there.args, {}, MAIN, intoFullPipe);
  await initWhile(there, takesWrite(there.client));
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
});

// Guarantees: ENV-27
test('a node whose terminal is halted serves, and prints its lines when the terminal continues', {
  tags: ['linux', 'long'],
}, async () => {
  const there = await place();
  await using node = new RunningCommand(there.args, {}, MAIN, shell('exec script -qec "exec $*" /dev/null'));
  await node.waitForStdout(/"msg":"listening"/u);
  await node.writeInput(CTRL_S);
  await initWhile(there, takesWrite(there.client));
  expect(node.out).not.toMatch(READY);
  await node.writeInput(CTRL_Q);
  await node.waitForStdout(READY);
  // If `script` were killed, the node would outlive it, and write into its directory while that is removed.
  await node.writeInput(CTRL_C);
  expect(await node.ended).toMatchObject({ code: 0 });
});

// Guarantees: ENV-27
test('a node whose log file hangs serves, and writes its lines later', { tags: ['cc', 'long'] }, async () => {
  const there = await place();
  const log = path.join(there.dir, 'log');
  await writeFile(`${log}.hangs`, '');
  const env = {
    LD_PRELOAD: await compileLibrary('hanging-log', there.dir),
    QUORATE_TEST_HANGS: `${log}.hangs`,
  };
  await using node = new RunningCommand(there.args, env, MAIN, shell(`exec "$@" 2>${log}`));
  await initWhile(there, takesWrite(there.client));
  expect(await readFile(log, 'utf8')).toBe('');
  await rm(`${log}.hangs`);
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
  expect(await readFile(log, 'utf8')).toMatch(/"msg":"listening".*"msg":"stopped"\}\n$/su);
});

test('the lines before an uncaught exception reach a log file', { tags: ['long'] }, async () => {
  const log = path.join((await place()).dir, 'log');
  const program = `
    const { createLogStream } = await import(${JSON.stringify(path.join(MAIN, '../../cli/commands/start/logger.js'))});
    const stream = createLogStream(process);
    for (const line of ['first', 'second', 'third']) stream.write(line + '\\n');
    throw new Error('uncaught');`;
  const command = ['-c', '"$0" --input-type=module -e "$1" 2>>"$2"; true', process.execPath, program, log];
  await promisify(execFile)('sh', command);
  expect(await readFile(log, 'utf8')).toMatch(/second\nthird\n/u);
});

// Guarantees: ENV-28
test('a node whose standard streams are closed serves', { tags: ['long'] }, async () => {
  const there = await place();
  await using node = new RunningCommand(there.args, {}, MAIN, shell('exec "$@" <&- >&- 2>&-'));
  await initWhile(there, takesWrite(there.client));
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
});

// Guarantees: ENV-28
test('a node whose log has lost its reader serves', { tags: ['linux', 'long'] }, async () => {
  const there = await place();
  const pipe = path.join(there.dir, 'pipe');
  const intoBrokenPipe = shell(`mkfifo ${pipe}; exec 3<>${pipe} 2>${pipe} 3<&-; exec "$@"`);
  await using node = new RunningCommand(there.args, {}, MAIN, intoBrokenPipe);
  await initWhile(there, takesWrite(there.client));
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0 });
});

// Guarantees: ENV-31
test('SIGUSR1, SIGUSR2 and SIGPIPE neither end a node nor open its debugger', async () => {
  await using node = new RunningCommand((await place()).args);
  await node.waitForStderr(/"msg":"listening"/u);
  for (const signal of ['SIGPIPE', 'SIGUSR1', 'SIGUSR2'] as const) node.signal(signal);
  await node.waitForStderr(/SIGUSR2 ignored/u);
  node.signal('SIGTERM');
  expect(await node.ended).toMatchObject({ code: 0, err: expect.not.stringContaining('ebugger') });
});
