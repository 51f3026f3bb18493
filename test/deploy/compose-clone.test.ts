/**
 * Runs the compose files for development in a copy of the repository that has nothing installed or built.
 * @module-tag docker
 * @module-tag compose
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { parseStatus } from '../../src/admin/status.ts';
import { connect } from '../../src/client/index.ts';
import { LABEL } from '../support/engine/cleanup.ts';
import { linesOf, run } from '../support/engine/command.ts';
import { findProgram } from '../support/engine/system-packages.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { ROOT, readText } from '../tidy/repository.ts';
import { importNpmImage } from './support/npm-image.ts';

const PROJECT = `quorate-${randomBytes(4).toString('hex')}`;
const BASE_IMAGE = `${PROJECT}-base`;
const NOT_CLONED = new Set(['.git', 'node_modules', 'dist', 'tmp', 'data']);
/** The first test also installs the packages and compiles. */
const BUILD_TIMEOUT_MS = 300_000;

let clone: string;
/** The compose file that the current test has started, relative to `clone`. */
let composeFile: string;

beforeAll(async () => {
  clone = await mkdtemp(path.join(tmpdir(), `${PROJECT}-`));
  await cp(ROOT, clone, { recursive: true, filter: (file) => !NOT_CLONED.has(path.relative(ROOT, file)) });
  await importNpmImage(BASE_IMAGE);
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  await rm(clone, { recursive: true, force: true });
  const images = await run('docker', ['image', 'ls', '--format', '{{.Repository}}', `${PROJECT}*`]);
  await run('docker', ['image', 'rm', ...linesOf(images)]);
}, BUILD_TIMEOUT_MS);

async function compose(...args: readonly string[]): Promise<string> {
  const flags = ['--project-name', PROJECT, '--file', composeFile];
  return await run(findProgram('docker-compose') ?? 'docker-compose', [...flags, ...args], { cwd: clone });
}

/**
 * Starts a compose file with free ports, the stand-in for the base image, and labels for the cleanup. Returns
 * the addresses that replace 127.0.0.1:7400, 7410 and so on.
 */
async function up(original: string, nodes: number, file = 'compose.yaml'): Promise<readonly string[]> {
  const addresses = (await freePorts(nodes)).map((port) => `127.0.0.1:${port}`);
  const labels = `labels: { ${LABEL}: ${PROJECT} }`;
  const text = original
    .replaceAll(/127\.0\.0\.1:74(\d)0/gu, (_, index) => addresses[Number(index)] ?? '')
    .replace(/^( +)image: .*$/mu, `$1image: ${PROJECT}\n$1${labels}`)
    // The engine of the tests has no default network.
    .replace(/^( +)(build: .*) \}$/mu, `$1$2, network: host, args: { BASE_IMAGE: ${BASE_IMAGE} } }`)
    .replace(/^volumes: .*$/mu, (line) => line.replaceAll('{}', `{ ${labels} }`))
    .concat(`\nnetworks: { default: { ${labels} } }\n`);
  composeFile = file;
  await writeFile(path.join(clone, file), text);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(await compose('logs', '--tail=30'));
    await compose('down', '--volumes');
  }, BUILD_TIMEOUT_MS);
  await compose('up', '--detach');
  return addresses;
}

async function quorateIn(service: string, ...args: readonly string[]): Promise<string> {
  return await compose('exec', '-T', service, 'quorate', ...args, '--timeout', '30s');
}

async function untilReady(addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    await waitFor(`a ready node at ${address}`, () =>
      fetch(`http://${address}/readyz`).then(
        ({ ok }) => ok || undefined,
        () => undefined,
      ),
    );
  }
}

test.each([
  ['compose.yaml', 3],
  ['cluster/compose.five.yaml', 5],
])(
  '%s builds its image, and after init this host can use all %i nodes',
  { timeout: BUILD_TIMEOUT_MS },
  async (file, nodes) => {
    const addresses = await up(readText(file), nodes, file);
    expect(await quorateIn('n1', 'init')).toContain('bootstrapped cluster');
    await untilReady(addresses);
    await quorateIn('n1', 'transfer');
    await quorateIn('n1', 'status', '--check');
    const listPackages = ['node', '--print', "fs.readdirSync('node_modules').join()"];
    expect(await compose('exec', '-T', 'n1', ...listPackages)).not.toContain('typescript');

    // The console of n1 asks each node at the address that the node advertises.
    const origin = `http://${addresses[0]}`;
    expect((await fetch(origin, { headers: { accept: 'text/html' } })).headers.get('content-type')).toContain(
      'text/html',
    );
    for (const address of addresses.slice(1)) {
      const response = await fetch(`http://${address}/v1/status`, { headers: { origin } });
      expect(response.headers.get('access-control-allow-origin')).toBe(origin);
      expect(parseStatus(await response.json())?.members.map(({ client }) => client)).toEqual(addresses);
    }
    {
      await using db = await connect(`quorate://${addresses[0]}`);
      await compose('stop', 'n1');
      await db.put('greeting', 'without n1', { timeoutMs: 30_000 });
    }

    await compose('down');
    await compose('up', '--detach');
    await untilReady(addresses);
    expect(await quorateIn('n1', 'get', 'greeting')).toContain('without n1');
  },
);

test('the standalone service of cluster/README.md serves without init, and keeps its data in a new container', {
  timeout: BUILD_TIMEOUT_MS,
}, async () => {
  const [, file = ''] = /```yaml\n([^`]+)```/u.exec(readText('cluster/README.md')) ?? [];
  const addresses = await up(
    file.replace(/image: .+/u, '$&\n    build: { context: ., dockerfile: cluster/Dockerfile }'),
    1,
  );
  await untilReady(addresses);
  await quorateIn('quorate', 'put', 'greeting', 'hello', '--endpoints', 'quorate://quorate:7400');

  await compose('up', '--detach', '--force-recreate');
  await untilReady(addresses);
  await using db = await connect(`quorate://${addresses[0]}`);
  expect((await db.get('greeting'))?.text()).toBe('hello');
});
