/**
 * The data folder of a demo: one that the user chose and that is kept, or a temporary one that is deleted at the end.
 */
import { rmSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as v from 'valibot';
import { QuorateError } from '../../wire/errors.ts';

export interface DemoFolder {
  readonly path: string;
  readonly temporary: boolean;
  /** False until the demo has founded a cluster in this folder. It never founds a second one. */
  readonly isFounded: boolean;
}

/** The file that marks a demo's data folder. It stores the layout of the nodes, and whether they have had `init`. */
const MARKER_FILE = 'demo.json';
const markerSchema = v.object({
  nodes: v.pipe(v.number(), v.integer(), v.minValue(1)),
  hasSites: v.optional(v.boolean(), false),
  isFounded: v.optional(v.boolean(), true),
});

export type MarkerFileContent = v.InferOutput<typeof markerSchema>;

/** Returns what the folder was created for, or null if it is new. */
export async function readMarkerFile(folder: string): Promise<MarkerFileContent | null> {
  const names = await readdir(folder).catch((cause: NodeJS.ErrnoException): string[] => {
    if (cause.code === 'ENOENT') return [];
    throw unusableFolderError(folder, cause.code === 'ENOTDIR' ? 'it is a file' : cause.message, cause);
  });
  if (names.length === 0) return null;
  if (!names.includes(MARKER_FILE)) throw unusableFolderError(folder, 'it is not empty and not from a demo');
  const text = await readFile(path.join(folder, MARKER_FILE), 'utf8');
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), markerSchema), text);
  if (!parsed.success) throw unusableFolderError(folder, `its ${MARKER_FILE} is damaged`);
  return parsed.output;
}

export async function prepareDataFolder(
  kept: string | undefined,
  marker: MarkerFileContent,
): Promise<DemoFolder> {
  const folder = kept === undefined ? await createTemporaryFolder() : path.resolve(kept);
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeMarkerFile(folder, marker);
  } catch (cause) {
    // Clean up the temporary folder. On a full disk, the folder may have been created even though the write failed.
    if (kept === undefined) await rm(folder, { recursive: true, force: true });
    throw unusableFolderError(folder, cause instanceof Error ? cause.message : String(cause), cause);
  }
  return { path: folder, temporary: kept === undefined, isFounded: marker.isFounded };
}

export async function writeMarkerFile(folder: string, marker: MarkerFileContent): Promise<void> {
  await writeFile(path.join(folder, MARKER_FILE), `${JSON.stringify(marker)}\n`);
}

async function createTemporaryFolder(): Promise<string> {
  const parent = tmpdir();
  return await mkdtemp(path.join(parent, 'quorate-demo-')).catch((cause: Error) => {
    throw unusableFolderError(parent, cause.message, cause);
  });
}

export async function deleteFolderIfTemporary(folder: DemoFolder): Promise<void> {
  if (folder.temporary)
    await rm(folder.path, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
}

/** Deletes a temporary folder while the process exits. Files that nodes still have open may remain. */
export function deleteFolderIfTemporarySync(folder: DemoFolder): void {
  if (!folder.temporary) return;
  try {
    rmSync(folder.path, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  } catch {
    // Ignore the failure: the operating system eventually cleans up its temporary folder.
  }
}

function unusableFolderError(folder: string, why: string, cause?: unknown): QuorateError {
  return new QuorateError('DATA_DIR_UNUSABLE', `${folder} cannot hold a demo: ${why}`, {
    cause,
    details: { hint: 'use an empty folder, a new one, or one of an earlier demo' },
  });
}
