/**
 * The data directory of a demo: one that the user chose and that is kept, or a temporary one that is deleted
 * at the end.
 */
import { rmSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as v from 'valibot';

import { messageOf } from '../../../base/thrown.ts';
import { errorWithHint, type QuorateError } from '../../../wire/errors.ts';

export interface DemoDirectory {
  readonly path: string;
  readonly temporary: boolean;
  /** False until the demo has bootstrapped a cluster in this directory. It never bootstraps a second one. */
  readonly isBootstrapped: boolean;
}

/**
 * The file that marks a demo's data directory. It stores the layout of the nodes, and whether they have had
 * `init`.
 */
const MARKER_FILE = 'demo.json';
const markerSchema = v.object({
  nodes: v.pipe(v.number(), v.integer(), v.minValue(1)),
  // The demos of directory formats 1, 4 and 5 lack these fields. Their nodes say how to migrate the data.
  hasSites: v.optional(v.boolean(), false),
  isBootstrapped: v.optional(v.boolean(), true),
});

export type MarkerFileContent = v.InferOutput<typeof markerSchema>;

/** Returns what the directory was created for, or null if it is new. */
export async function readMarkerFile(dir: string): Promise<MarkerFileContent | null> {
  const names = await readdir(dir).catch((cause: NodeJS.ErrnoException): string[] => {
    if (cause.code === 'ENOENT') return [];
    throw unusableDirectoryError(dir, cause.code === 'ENOTDIR' ? 'it is a file' : cause.message, cause);
  });
  // The macOS Finder leaves this file in directories that it has displayed.
  if (names.every((name) => name === '.DS_Store')) return null;
  if (!names.includes(MARKER_FILE)) {
    throw unusableDirectoryError(dir, 'it is not empty and was not created by a demo');
  }
  const text = await readFile(path.join(dir, MARKER_FILE), 'utf8');
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), markerSchema), text);
  if (!parsed.success) throw unusableDirectoryError(dir, `its ${MARKER_FILE} is corrupt`);
  return parsed.output;
}

export async function prepareDataDirectory(
  persistentPath: string | undefined,
  marker: MarkerFileContent,
): Promise<DemoDirectory> {
  const dir = persistentPath === undefined ? await createTemporaryDirectory() : path.resolve(persistentPath);
  try {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await writeMarkerFile(dir, marker);
  } catch (cause) {
    // Clean up the temporary directory. On a full disk, the directory may have been created even though the
    // write failed.
    if (persistentPath === undefined) await rm(dir, { recursive: true, force: true });
    throw unusableDirectoryError(dir, messageOf(cause), cause);
  }
  return { path: dir, temporary: persistentPath === undefined, isBootstrapped: marker.isBootstrapped };
}

export async function writeMarkerFile(dir: string, marker: MarkerFileContent): Promise<void> {
  await writeFile(path.join(dir, MARKER_FILE), `${JSON.stringify(marker)}\n`);
}

async function createTemporaryDirectory(): Promise<string> {
  const parent = tmpdir();
  return await mkdtemp(path.join(parent, 'quorate-demo-')).catch((cause: Error) => {
    throw unusableDirectoryError(parent, cause.message, cause);
  });
}

export async function deleteDirectoryIfTemporary(dir: DemoDirectory): Promise<void> {
  if (dir.temporary) await rm(dir.path, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
}

/** Deletes a temporary directory while the process exits. Files that nodes still have open may remain. */
export function deleteDirectoryIfTemporarySync(dir: DemoDirectory): void {
  if (!dir.temporary) return;
  try {
    rmSync(dir.path, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  } catch {
    // Ignore the failure: the operating system eventually cleans up its temporary directory.
  }
}

function unusableDirectoryError(dir: string, why: string, cause?: unknown): QuorateError {
  const message = `cannot use ${dir} as the demo directory: ${why}`;
  const hint = 'use a new or empty directory, or one from an earlier demo';
  return errorWithHint('DATA_DIR_UNUSABLE', message, hint, { cause });
}
