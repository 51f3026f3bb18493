/**
 * Lists what the hosts need besides certificates: settings, and the units and scripts of cluster/systemd.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';

import { CODE_DIRECTORY } from '../../../server/host/package-files.ts';
import { type PlannedNode, SETTINGS_FILE } from './node-settings.ts';
import type { CertificateOwner } from './owners.ts';

const NODE_UNITS = ['quorate.service'];
/** The clients that run as services. */
const JOB_UNITS = {
  backup: ['quorate-backup.service'],
  drill: ['quorate-drill.service', 'quorate-drill.timer'],
};

export interface ServiceFile {
  readonly file: string;
  readonly text: string;
  /** Whether every run writes the file anew. The other files are missing, or contain the operator's edits. */
  readonly isGenerated: boolean;
}

/** Returns the files to write once the directories of `owners` exist. Changes no file. */
export async function planServiceFiles(
  output: string,
  nodes: readonly PlannedNode[],
  owners: readonly CertificateOwner[],
): Promise<readonly ServiceFile[]> {
  if (nodes.length === 0) return [];
  const files: ServiceFile[] = [];
  for (const { id, content } of nodes) {
    const dir = path.join(output, id);
    if (content !== null) {
      const text = `${JSON.stringify(content, null, 2)}\n`;
      files.push({ file: path.join(dir, SETTINGS_FILE), text, isGenerated: false });
    }
    files.push(...(await planService(dir, NODE_UNITS)));
  }
  const endpoints = nodes.map(({ endpoint }) => endpoint).join();
  const environment = `# quorate certs rewrites this file. Other settings belong in the unit.\nQUORATE_ENDPOINTS=${endpoints}\n`;
  for (const [client, units] of Object.entries(JOB_UNITS)) {
    const dir = path.join(output, client);
    const hasDirectory = existsSync(dir) || owners.some(({ name }) => name === client);
    if (!hasDirectory || nodes.some(({ id }) => id === client)) continue;
    files.push({ file: path.join(dir, 'environment'), text: environment, isGenerated: true });
    files.push(...(await planService(dir, units)));
  }
  return [...files, await copyFromPackage('restore.sh', output)];
}

/** Keeps existing units, because the operator may have edited them. */
async function planService(dir: string, units: readonly string[]): Promise<readonly ServiceFile[]> {
  const missing = units.filter((unit) => !existsSync(path.join(dir, unit)));
  return await Promise.all([...missing, 'install.sh'].map((name) => copyFromPackage(name, dir)));
}

async function copyFromPackage(name: string, dir: string): Promise<ServiceFile> {
  const text = await readFile(new URL(`../cluster/systemd/${name}`, CODE_DIRECTORY), 'utf8');
  return { file: path.join(dir, name), text, isGenerated: name.endsWith('.sh') };
}
