/** `startContainerCluster` of `quorate-kv/testing`, as a user's test calls it. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { startContainerCluster } from '../../src/testing/index.ts';
import { attempt, linesOf, run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { installPackage } from '../support/installed-package.ts';
import { runVitest } from '../support/installed-vitest.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const IN_DOCKER = { tags: ['docker', 'long'], timeout: 240_000 };
const PATIENT = { timeoutMs: 30_000 };

test(
  'the leader is killed, paused, partitioned or muted: another node leads, and the same URL serves after each repair',
  IN_DOCKER,
  async () => {
    await using cluster = await startContainerCluster({ settings: { maxValueBytes: 1_024 } });
    await using db = await connect(cluster.url, PATIENT);
    await expect(db.put('large', 'x'.repeat(1_025))).rejects.toMatchObject({ code: 'VALUE_TOO_LARGE' });
    const faults: readonly ((leader: string) => Promise<unknown>)[] = [
      (leader) => cluster.kill(leader),
      (leader) => cluster.pause(leader),
      (leader) => cluster.partition(leader),
      (leader) =>
        Promise.all(cluster.nodes.filter(({ id }) => id !== leader).map((to) => cluster.cutLink(leader, to))),
    ];
    for (const fault of faults) {
      const old = await cluster.leader();
      await fault(old.id);
      expect(await cluster.leader()).not.toBe(old);
      const { value } = await db.increment('faults');
      await cluster.heal();
      await using direct = await connect(old.url, { ...PATIENT, discover: false });
      expect((await direct.get('faults'))?.text()).toBe(String(value));
    }

    await cluster.pause('n1');
    await cluster.kill('n2');
    await expect(cluster.leader()).rejects.toThrow('killed: n2; paused: n1');
    await expect(cluster.pause('n2')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(cluster.cutLink('n3', 'n3')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    for (const method of ['cutLink', 'isolateClients', 'pause', 'resume'] as const) {
      await expect(Reflect.apply(cluster[method], cluster, ['n1', 'n2', 'n3'])).rejects.toThrow(
        'too many arguments',
      );
    }
    await cluster.restart('n1');
    await db.put('last', 'write');
    await db.close();
    await cluster.pause('n3');
    await cluster.close();
    expect(await leftovers()).toEqual([]);
    await expect(cluster.resume('n3')).rejects.toMatchObject({ code: 'CLOSED' });
  },
);

test(
  'clients are partitioned: the nodes still elect a leader, and a client moves to the node that it can reach',
  IN_DOCKER,
  async () => {
    await using cluster = await startContainerCluster({ image: nodeImage() });
    await using db = await connect(cluster.url, PATIENT);
    await db.put('a', '1');

    await cluster.isolateClients();
    await cluster.restart(await cluster.leader());
    await expect(db.get('a', { timeoutMs: 1_000 })).rejects.toMatchObject({
      code: expect.stringMatching(/^(?:TIMEOUT|UNAVAILABLE)$/u),
    });
    await cluster.isolateClients(['n1', 'n2']);
    expect((await db.get('a'))?.text()).toBe('1');
  },
);

test(
  'a node that cannot start fails the start with its message, and nothing is left',
  IN_DOCKER,
  async () => {
    const image = 'quorate-test:broken';
    const input = `FROM ${nodeImage()}\nENV QUORATE_HEARTBEAT_MS=never`;
    await run('docker', ['build', '--tag', image, '-'], { input });
    onTestFinished(async () => {
      await run('docker', ['image', 'rm', image]);
    });
    await expect(startContainerCluster({ image })).rejects.toThrow('QUORATE_HEARTBEAT_MS');
    expect(await leftovers()).toEqual([]);
  },
);

test('nodes that cannot be reached fail the start with their address and what to check', {
  ...IN_DOCKER,
  tags: ['docker', 'long'],
}, async () => {
  const image = 'quorate-test:silent';
  const input = `FROM ${nodeImage()}\nENTRYPOINT ["node", "--eval", "setInterval(() => {}, 1000)"]`;
  await run('docker', ['build', '--tag', image, '-'], { input });
  onTestFinished(async () => {
    await run('docker', ['image', 'rm', image]);
  });
  await expect(startContainerCluster({ image })).rejects.toMatchObject({
    code: 'RESOURCE_UNAVAILABLE',
    message: expect.stringMatching(/n1 at 127\.0\.0\.1:\d+: .*published ports/u),
  });
});

test('local images are not pulled from a registry mirror, but missing images are', IN_DOCKER, async () => {
  const ownImage = 'quorate-test:own';
  await run('docker', ['tag', nodeImage(), ownImage]);
  vi.stubEnv('TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX', '127.0.0.1:1/mirror/');
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await run('docker', ['image', 'rm', ownImage]);
  });
  for (const options of [{}, { image: ownImage }]) await (await startContainerCluster(options)).close();
  await expect(startContainerCluster({ image: 'missing' })).rejects.toThrow(
    'pull image 127.0.0.1:1/mirror/missing',
  );
});

test.for([
  ['198.51.100.77', "cannot reach a container's published port"],
  ['::1', 'has no IPv4 address'],
] as const)(
  'the unusable host override %s fails before any node starts',
  IN_DOCKER,
  async ([host, problem]) => {
    // testcontainers reads this variable once per process.
    const args = ['--eval', "require('quorate-kv/testing').startContainerCluster()"];
    const starting = run(process.execPath, args, { cwd: ROOT, env: { TESTCONTAINERS_HOST_OVERRIDE: host } });
    await expect(starting).rejects.toThrow(problem);
    expect(await leftovers()).toEqual([]);
  },
);

test.each([
  { nodes: 1 },
  { image: 3 },
  { images: 'a' },
  { settings: { maxValueByte: 1 } },
  { settings: { id: 'a' } },
])('the options %j are rejected before Docker is asked', async (options: object) => {
  await expect(startContainerCluster(options)).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
});

test.for([
  ['SIGINT', 'while the hosts are created', 2],
  ['SIGKILL', 'while the nodes are created', 8],
] as const)(
  '%s %s leaves no container, network, volume, directory or process',
  IN_DOCKER,
  async ([signal, , things]) => {
    const program = "require('quorate-kv/testing').startContainerCluster()";
    const child = spawn(process.execPath, ['--eval', program], {
      cwd: ROOT,
      detached: true,
      stdio: 'ignore',
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    await waitFor('the moment', async () => (await leftovers()).length >= things || undefined, 120_000);
    const reaper = (await run('pgrep', ['-P', String(child.pid)])).trim();
    const commandOfReaper = async () => (await attempt('ps', ['-ww', '-o', 'args=', '-p', reaper])) ?? '';
    const dir = (await commandOfReaper()).trim().split(' ').at(-1) ?? '';
    expect(existsSync(dir)).toBe(true);

    // To the whole process group, as a terminal does.
    process.kill(-Number(child.pid), signal);
    await waitFor(
      'the end of the helper process',
      async () => !(await commandOfReaper()).includes(dir) || undefined,
    );
    expect(await leftovers()).toEqual([]);
    expect(existsSync(dir)).toBe(false);
  },
);

test(
  'in an empty project, the example of the guide partitions a lock holder, and its late write is rejected',
  IN_DOCKER,
  async () => {
    const [, example = ''] =
      /## Partitions in containers.*?```ts\n(.*?)\n```/su.exec(readText('docs/guide/testing.md')) ?? [];
    await using installed = await installPackage();
    const add = (name: string) =>
      symlink(path.join(ROOT, 'node_modules', name), path.join(installed.dir, 'node_modules', name));
    await installed.write('lock.test.ts', example);
    await add('vitest');
    await expect(runVitest(installed)).rejects.toThrow('npm install --save-dev testcontainers');

    await add('testcontainers');
    // The nodes run as another user, who must be able to read the image's files.
    const umask = process.umask(0o077);
    onTestFinished(() => void process.umask(umask));
    expect(await runVitest(installed)).toMatchObject({ success: true, numPassedTests: 1 });
  },
);

/** Returns the ids of the containers, networks and volumes of all test clusters. */
async function leftovers(): Promise<readonly string[]> {
  const lists = ['ps --all', 'network ls', 'volume ls'].map((list) =>
    run('docker', [...list.split(' '), '--quiet', '--filter', `label=${LABEL}`]),
  );
  return (await Promise.all(lists)).flatMap(linesOf);
}
