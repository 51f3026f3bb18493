/**
 * Writes what the hosts need besides certificates: settings, and the units and scripts of cluster/systemd.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';

import { CODE_DIRECTORY } from '../../server/runtime/host/package-files.ts';
import { writeAtomically } from './file-io.ts';
import { type PlannedNode, SETTINGS_FILE } from './node-settings.ts';

const NODE_UNITS = ['quorate.service'];
/** The clients that run as services. */
const JOB_UNITS = {
  backup: ['quorate-backup.service'],
  drill: ['quorate-drill.service', 'quorate-drill.timer'],
};

export async function writeServiceFiles(output: string, nodes: readonly PlannedNode[]): Promise<void> {
  for (const { id, content } of nodes) {
    const dir = path.join(output, id);
    if (content !== null) {
      await writeAtomically(path.join(dir, SETTINGS_FILE), `${JSON.stringify(content, null, 2)}\n`);
    }
    await writeService(dir, NODE_UNITS);
  }
  const endpoints = nodes.map(({ endpoint }) => endpoint).join();
  const environment = `# quorate certs rewrites this file. Other settings belong in the unit.\nQUORATE_ENDPOINTS=${endpoints}\n`;
  for (const [client, units] of Object.entries(JOB_UNITS)) {
    const dir = path.join(output, client);
    if (!existsSync(dir) || nodes.some(({ id }) => id === client)) continue;
    await writeAtomically(path.join(dir, 'environment'), environment);
    await writeService(dir, units);
  }
  await copyFromPackage('restore.sh', output);
}

/** Keeps existing units, because the operator may have edited them. */
async function writeService(dir: string, units: readonly string[]): Promise<void> {
  for (const unit of units) if (!existsSync(path.join(dir, unit))) await copyFromPackage(unit, dir);
  await copyFromPackage('install.sh', dir);
}

async function copyFromPackage(file: string, dir: string): Promise<void> {
  const text = await readFile(new URL(`../cluster/systemd/${file}`, CODE_DIRECTORY), 'utf8');
  await writeAtomically(path.join(dir, file), text, file.endsWith('.sh') ? 0o700 : 0o600);
}
