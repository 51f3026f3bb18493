import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../../../support/engine/command.ts';
import { ROOT, readText } from '../../../tidy/repository.ts';

const SCRIPT = 'cluster/systemd/versions.sh';

/**
 * Writes a small stand-in for a server archive. It links to the build of this tree, and its versions.sh works
 * in the directory of a machine (programs.ts). test/deploy uses the real archive.
 */
export async function writeArchive(cwd: string, version: string): Promise<void> {
  const top = `quorate-${version}`;
  const files = {
    'package.json': JSON.stringify({ ...JSON.parse(readText('package.json')), version }),
    [SCRIPT]: readText(SCRIPT).replaceAll(/(?<=[ =])\/(?:etc|opt|usr)\//gu, '$$root$&'),
  };
  for (const [name, text] of Object.entries(files)) {
    const file = path.join(cwd, top, name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, text, { mode: 0o755 });
  }
  await symlink(path.join(ROOT, 'dist'), path.join(cwd, top, 'dist'));
  await mkdir(path.join(cwd, top, 'bin'));
  await symlink('../dist/bin/quorate.js', path.join(cwd, top, 'bin/quorate'));
  await run('tar', ['-czf', `quorate-server-${version}.tar.gz`, top], { cwd });
  await rm(path.join(cwd, top), { recursive: true });
}
