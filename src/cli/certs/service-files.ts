/** Writes what the machines need besides certificates: settings, and the units and scripts of cluster/systemd. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { CODE_FOLDER } from '../../server/runtime/host/package-files.ts';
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
    const folder = path.join(output, id);
    if (content !== null)
      await writeAtomically(path.join(folder, SETTINGS_FILE), `${JSON.stringify(content, null, 2)}\n`);
    await writeService(folder, NODE_UNITS);
  }
  const endpoints = nodes.map(({ endpoint }) => endpoint).join();
  const environment = `# quorate certs rewrites this file. Other settings belong in the unit.\nQUORATE_ENDPOINTS=${endpoints}\n`;
  for (const [client, units] of Object.entries(JOB_UNITS)) {
    const folder = path.join(output, client);
    if (!existsSync(folder) || nodes.some(({ id }) => id === client)) continue;
    await writeAtomically(path.join(folder, 'environment'), environment);
    await writeService(folder, units);
  }
  await copyFromPackage('restore.sh', output);
}

/** Keeps existing units, because the operator may have edited them. */
async function writeService(folder: string, units: readonly string[]): Promise<void> {
  for (const unit of units) if (!existsSync(path.join(folder, unit))) await copyFromPackage(unit, folder);
  await copyFromPackage('install.sh', folder);
}

async function copyFromPackage(file: string, folder: string): Promise<void> {
  const text = await readFile(new URL(`../cluster/systemd/${file}`, CODE_FOLDER), 'utf8');
  await writeAtomically(path.join(folder, file), text, file.endsWith('.sh') ? 0o700 : 0o600);
}
