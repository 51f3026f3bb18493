/**
 * The step of release.ts that runs in its built clone. Writes both packages, their lists of packages
 * (CycloneDX), the server archive and the chart to a directory, and uses each as a user would. Temporary
 * files go beside that directory.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { ensureBaseImage, imageId } from '../../test/support/engine/base-image.ts';
import { LABEL } from '../../test/support/engine/cleanup.ts';
import { attempt, run } from '../../test/support/engine/command.ts';
import { withEngine } from '../../test/support/engine/engine.ts';
import { findProgram } from '../../test/support/engine/system-packages.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { CLIENT, listOfPackages } from '../../test/support/list-of-packages.ts';
import { HELM, provideFromConda } from '../../test/support/programs/conda-programs.ts';
import { builtLevel } from '../../test/support/versions/format-tables.ts';
import { recordedVersions, unpack } from '../../test/support/versions/recordings.ts';

type Env = Readonly<Record<string, string>>;

const QUIET_INSTALL = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];

const files = process.argv[2] ?? assert.fail('run this with npm run release');
const scratch = path.dirname(files);
const { version } = JSON.parse(await readFile('package.json', 'utf8'));

assert(
  recordedVersions().includes(await builtLevel()),
  'this feature level has no recording: run scripts/release/record-version.ts',
);
await run('npm', ['pack', '--ignore-scripts', '--pack-destination', files]);
await run(process.execPath, ['scripts/build/pack-client.ts', files]);
await run(process.execPath, ['scripts/build/pack-server.ts', files]);
await writeFile(fileOf('quorate-kv', 'cdx.json'), await listOfPackages('.'));
await writeFile(fileOf(CLIENT.name, 'cdx.json'), await listOfPackages('.', CLIENT));
const server = path.join(await unpack(fileOf('quorate-server', 'tar.gz'), scratch), `quorate-${version}`);
await makeChart();
await tryPackages();
await withEngine(async (env) => await tryImage(await makeImage(env), env));

function fileOf(name: string, extension: string) {
  return path.join(files, `${name}-${version}.${extension}`);
}

async function makeChart() {
  const helm = findProgram('helm') ?? path.join(await provideFromConda(HELM), 'helm');
  const file = fileOf('quorate-chart', 'tgz');
  await run(helm, ['package', 'cluster/helm', '--destination', scratch], { cwd: server });
  await rename(path.join(scratch, `quorate-${version}.tgz`), file);
  const values = `--set=image.repository=quorate,image.tag=${version}`;
  assert.match(await run(helm, ['template', file, values]), /^kind: StatefulSet$/mu);
  process.stdout.write('tried the chart: it renders\n');
}

/** Installs a package in an empty project, and returns its directory. */
async function install(name: string) {
  const cwd = path.join(scratch, `with-${name}`);
  await mkdir(cwd);
  await writeFile(path.join(cwd, 'package.json'), '{}');
  await run('npm', ['install', ...QUIET_INSTALL, fileOf(name, 'tgz')], { cwd });
  return cwd;
}

async function tryPackages() {
  const projects = { 'quorate-kv': await install('quorate-kv'), [CLIENT.name]: await install(CLIENT.name) };
  const main = path.join(projects['quorate-kv'], 'node_modules/.bin/quorate');
  assert.equal((await run(main, ['--version'])).trim(), version);
  const cluster = await Cluster.start({ nodes: 3, main });
  try {
    const env = { QUORATE_ENDPOINTS: cluster.endpoints };
    for (const [name, cwd] of Object.entries(projects)) {
      const input = `import { connect } from '${name}';
        const db = await connect();
        await db.put('writer', '${name}');
        await db.close();`;
      await run(process.execPath, ['--input-type=module'], { cwd, env, input });
      assert.equal((await run(main, ['get', 'writer', '-o', 'raw'], { env })).trim(), name);
      process.stdout.write(`tried ${name}: its SDK writes to three installed nodes\n`);
    }
  } finally {
    await cluster.dispose();
  }
}

/** Builds the image from the archive, as the release workflow does, and returns its tag. */
async function makeImage(env: Env) {
  const tag = `quorate-release-check:${version}`;
  const base = `BASE_IMAGE=${await chooseBase(env)}`;
  const options = ['--network', 'none', '--file', 'cluster/Dockerfile', '--build-arg', base];
  await run('docker', ['build', ...options, '--tag', tag, '.'], { cwd: server, env });
  return tag;
}

async function chooseBase(env: Env) {
  const [, base = ''] = /^ARG BASE_IMAGE=(.+)$/mu.exec(await readFile('cluster/Dockerfile', 'utf8')) ?? [];
  await attempt('docker', ['pull', base], { env });
  if ((await imageId(base, env)) !== null) return base;
  const local = await ensureBaseImage(env);
  process.stdout.write(`warning: ${base} cannot be pulled, so the image is built on ${local}\n`);
  return local;
}

async function tryImage(tag: string, env: Env) {
  const name = `quorate-release-${randomUUID()}`;
  const docker = async (...args: string[]) => (await run('docker', args, { env })).trim();
  const quorate = (...args: string[]) =>
    docker('exec', name, 'node', '/usr/local/bin/quorate', ...args, '--timeout', '30s');
  try {
    const options = ['--detach', '--name', name, '--label', `${LABEL}=${name}`, '--network', 'none'];
    await docker('run', ...options, tag, 'start', '--standalone', '--insecure');
    await quorate('put', 'greeting', 'hello');
    await docker('restart', name);
    assert.equal(await quorate('get', 'greeting', '-o', 'raw'), 'hello');
    const nodejs = await docker('exec', name, 'node', '--version');
    process.stdout.write(
      `tried the archive in an image (Node.js ${nodejs}): a node keeps a write across a restart\n`,
    );
  } finally {
    await attempt('docker', ['rm', '--force', '--volumes', name], { env });
    await docker('image', 'rm', tag);
  }
}
