/** Installs what the long run of ordinary use needs, and starts it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, readdir, readFile, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { RunOptions } from '../../../test/faults/soak/ordinary/results.ts';
import { attempt } from '../../../test/support/engine/command.ts';
import { COMPILER, howToInstall, provide } from '../../../test/support/engine/system-packages.ts';
import { ProcessGroup } from '../../../test/support/harness/process-group.ts';
import { buildGoProgram, GO } from '../../../test/support/programs/go-programs.ts';
import { installPackages } from '../../../test/support/programs/npm-packages.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const RUN = 'test/faults/soak/ordinary';
/** Everything that the run imports or starts. */
const COPIED = [
  'package.json',
  'dist',
  'src',
  'test/faults',
  'test/simulator',
  'test/support',
  'examples/stores',
];

/** Returns the exit code. */
export async function runOrdinaryUse(options: Omit<RunOptions, 'commit' | 'goProgram'>): Promise<number> {
  await mkdir(options.out, { recursive: true });
  if ((await readdir(options.out)).length > 0) {
    throw new Error(`${options.out} is not empty: name another --out`);
  }
  const commit =
    (await attempt('git', ['describe', '--always', '--dirty'], { cwd: ROOT }))?.trim() ?? 'unknown';
  const group = await ProcessGroup.create();
  try {
    const copy = await copyProject(path.join(group.dir, 'project'));
    const missing = await provide([COMPILER, ...GO], (line) => process.stdout.write(`${line}\n`));
    if (missing.length > 0) throw new Error(howToInstall(missing));
    const goProgram = await buildGoProgram(path.join(copy, RUN, 'programs/etcd-client.go'));
    const args = [path.join(copy, RUN, 'main.ts'), JSON.stringify({ ...options, commit, goProgram })];
    const child = spawn(process.execPath, args, { cwd: copy, stdio: ['ignore', 'inherit', 'inherit'] });
    group.add(child);
    const [code] = await once(child, 'exit');
    return code ?? 1;
  } finally {
    await group.close();
  }
}

/** Nodes restart for hours, so they use a copy that a build or a checkout does not change. */
async function copyProject(copy: string) {
  for (const name of COPIED) {
    await cp(path.join(ROOT, name), path.join(copy, name), {
      recursive: true,
      filter: (file) => path.basename(file) !== 'node_modules',
    });
  }
  await symlink(path.join(ROOT, 'node_modules'), path.join(copy, 'node_modules'));
  const manifest = path.join(copy, 'examples/stores/package.json');
  const libraries = Object.entries(JSON.parse(await readFile(manifest, 'utf8')).dependencies)
    .filter(([name]) => name !== 'quorate-kv')
    .map((library) => library.join('@'));
  // With the manifest, npm would also install the example's test tools.
  await rm(manifest);
  await installPackages(libraries, path.dirname(manifest));
  return copy;
}
