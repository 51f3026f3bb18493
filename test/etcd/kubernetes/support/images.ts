/**
 * Images as archives for `ctr images import`, made from the programs of this machine. No registry is needed.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';

import packageJson from '../../../../package.json' with { type: 'json' };
import { copyFiles, programFiles } from '../../../../src/testing/containers/image-files.ts';
import { run } from '../../../support/engine/command.ts';
import { filesOfImage } from '../../../support/engine/node-image.ts';
import { findProgram } from '../../../support/engine/system-packages.ts';
import { OBJECT_STORAGE, provideFromConda } from '../../../support/programs/conda-programs.ts';
import { ROOT, readText } from '../../../tidy/repository.ts';

/** The guide names an example registry until the first release, and the real one afterward. */
export const [, QUORATE_REGISTRY = '', QUORATE_REPOSITORY = ''] =
  /image\.repository=([^/]+)\/([^,]+)/u.exec(readText('docs/operate/kubernetes.md')) ?? [];
export const QUORATE_IMAGE = `${QUORATE_REGISTRY}/${QUORATE_REPOSITORY}:${packageJson.version}`;
/** The first process of a pod, which only keeps its namespaces. */
export const SANDBOX_IMAGE = 'docker.io/library/sandbox:test';

/** Some platforms add these to every container. No proxy listens there, so a request that uses it fails. */
const PROXY_VARIABLES = [
  'NODE_USE_ENV_PROXY=1',
  'HTTP_PROXY=http://127.0.0.1:9',
  'HTTPS_PROXY=http://127.0.0.1:9',
];

/** Writes `quorate.tar` and `sandbox.tar` into the directory. */
export async function writeImages(dir: string): Promise<void> {
  const sandbox = path.join(dir, 'sandbox');
  await copyFiles(await programFiles('sleep', findProgram('sleep') ?? 'sleep'), path.join(sandbox, 'root'));
  await writeArchive(sandbox, SANDBOX_IMAGE, { Entrypoint: ['/usr/local/bin/sleep', 'infinity'] });

  const quorate = path.join(dir, 'quorate');
  const app = path.join(quorate, 'root/app');
  await copyFiles(await programFiles('node', process.execPath), path.join(quorate, 'root'));
  // The guide uses this program of the base image.
  await copyFiles(await programFiles('rm', findProgram('rm') ?? 'rm'), path.join(quorate, 'root'));
  // The `quorate` command, as in the Dockerfile, and the interpreter of its first line.
  await run('install', ['-D', '/usr/bin/env', path.join(quorate, 'root/usr/bin/env')]);
  await symlink('/app/dist/bin/quorate.js', path.join(quorate, 'root/usr/local/bin/quorate'));
  await mkdir(app);
  await run('cp', ['--parents', '--target-directory', app, ...filesOfImage()], { cwd: ROOT });
  await writeArchive(quorate, QUORATE_IMAGE, await configOfDockerfile());
}

async function configOfDockerfile(): Promise<object> {
  const dockerfile = await readFile(path.join(ROOT, 'cluster/Dockerfile'), 'utf8');
  const wordsOf = (instruction: string): string[] =>
    [...dockerfile.matchAll(new RegExp(`^${instruction} (.+)$`, 'gmu'))].flatMap(([, rest = '']) =>
      rest.split(' '),
    );
  return {
    Env: ['PATH=/usr/local/bin:/usr/bin', ...wordsOf('ENV'), ...PROXY_VARIABLES],
    User: wordsOf('USER').join(' '),
    WorkingDir: wordsOf('WORKDIR').join(' '),
    Entrypoint: JSON.parse(wordsOf('ENTRYPOINT').join(' ')),
    Cmd: JSON.parse(wordsOf('CMD').join(' ')),
  };
}

/** Writes `rclone.tar`, which replaces the upload sidecar's image. Like that image, it has BusyBox's shell. */
export async function writeRcloneImage(dir: string): Promise<void> {
  const root = path.join(dir, 'rclone/root');
  const rclone = path.join(await provideFromConda(OBJECT_STORAGE), 'rclone');
  await copyFiles(await programFiles('rclone', rclone), root);
  await copyFiles(await programFiles('busybox', findProgram('busybox') ?? 'busybox'), root);
  for (const name of ['sh', 'rm', 'sleep', 'test', 'timeout', 'touch']) {
    await symlink('busybox', path.join(root, 'usr/local/bin', name));
  }
  const values = await readFile(path.join(ROOT, 'cluster/helm/values.yaml'), 'utf8');
  const [, repository, tag] = /repository: (\S+rclone), tag: "(.+)"/u.exec(values) ?? [];
  await writeArchive(path.dirname(root), `${repository}:${tag}`, { Env: ['PATH=/usr/local/bin'] });
}

/** Packs `DIRECTORY/root` as the only layer into `DIRECTORY.tar`, in the format of `docker save`. */
async function writeArchive(dir: string, name: string, config: object): Promise<void> {
  const forAll = ['--owner=0', '--group=0', '--mode=a+rX'];
  await run('tar', ['--create', '--file', 'layer.tar', ...forAll, '--directory', 'root', '.'], {
    cwd: dir,
  });
  const digest = createHash('sha256')
    .update(await readFile(path.join(dir, 'layer.tar')))
    .digest('hex');
  const image = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config,
    rootfs: { type: 'layers', diff_ids: [`sha256:${digest}`] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }];
  await writeFile(path.join(dir, 'config.json'), JSON.stringify(image));
  await writeFile(path.join(dir, 'manifest.json'), JSON.stringify(manifest));
  await run('tar', ['--create', '--file', `${dir}.tar`, 'config.json', 'manifest.json', 'layer.tar'], {
    cwd: dir,
  });
}
