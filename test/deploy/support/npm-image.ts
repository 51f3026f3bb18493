import { cp, mkdtemp, realpath, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { copyFiles, programFiles } from '../../../src/testing/containers/image-files.ts';
import { run } from '../../support/engine/command.ts';
import { findProgram } from '../../support/engine/system-packages.ts';

/**
 * Makes a stand-in for the official Node image from this machine's programs. Its npm uses this machine's
 * registry.
 */
export async function importNpmImage(name: string): Promise<void> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-npm-image-'));
  try {
    const root = path.join(dir, 'root');
    await copyFiles(await programFiles('node', process.execPath), root);
    for (const program of ['sh', 'env', 'rm', 'chmod']) {
      await copyFiles(await programFiles(program, findProgram(program) ?? program), root);
    }
    for (const link of ['bin', 'usr/bin']) await symlink('/usr/local/bin', path.join(root, link));
    const npm = path.resolve(await realpath(findProgram('npm') ?? 'npm'), '../..');
    await cp(npm, path.join(root, 'npm'), { recursive: true, dereference: true });
    await symlink('/npm/bin/npm-cli.js', path.join(root, 'usr/local/bin/npm'));
    const registry = (await run('npm', ['config', 'get', 'registry'])).trim();
    const env = ['PATH=/usr/local/bin', 'HOME=/root', `npm_config_registry=${registry}`];
    const authorities = process.env['NODE_EXTRA_CA_CERTS'];
    if (authorities !== undefined) {
      await cp(authorities, path.join(root, 'ca.crt'), { dereference: true });
      env.push('NODE_EXTRA_CA_CERTS=/ca.crt');
    }
    const archive = path.join(dir, 'root.tar');
    await run('tar', [
      '--create',
      '--file',
      archive,
      '--owner=0',
      '--group=0',
      '--mode=a+rX',
      '--directory',
      root,
      '.',
    ]);
    await run('docker', ['import', '--change', `ENV ${env.join(' ')}`, archive, name]);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}
