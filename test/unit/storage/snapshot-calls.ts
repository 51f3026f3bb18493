import { crc32 } from 'node:zlib';

import type { LogPosition } from '../../../src/raft/contract/types.ts';
import type {
  IncomingSnapshot,
  SnapshotManifest,
  SnapshotMetadata,
  SnapshotStore,
  SnapshotWriter,
} from '../../../src/storage/index.ts';
import { MEMBERS } from './log-calls.ts';

export const CLUSTER_ID = 'c'.repeat(32);

/** Returns the snapshot metadata that a state machine would report at this position. */
export function metadataAt(last: LogPosition): SnapshotMetadata {
  const { index } = last;
  return {
    clusterId: CLUSTER_ID,
    last,
    term: last.term,
    membership: MEMBERS,
    membershipIndex: index,
    terms: [],
    clusterTimeMs: index * 1_000,
    revision: index,
    compactRevision: 0,
    digest: `digest ${index}`,
  };
}

export function idAt(index: number, idSuffix = 0): string {
  return `${index}-${idSuffix.toString(16).padStart(8, '0')}`;
}

/** Returns this number of chunks with bytes that identify their snapshot. The last chunk is half full. */
export function contentOf(id: string, chunks: number, chunkBytes: number): Uint8Array {
  const content = new Uint8Array(chunks * chunkBytes - (chunkBytes >> 1));
  for (let at = 0; at < content.length; at += 1) content[at] = id.charCodeAt(at % id.length) + at;
  return content;
}

export function chunksOf(content: Uint8Array, chunkBytes: number): readonly Uint8Array[] {
  return Array.from({ length: Math.ceil(content.length / chunkBytes) }, (_, i) =>
    content.slice(i * chunkBytes, (i + 1) * chunkBytes),
  );
}

export function writeChunk(to: SnapshotWriter | IncomingSnapshot, chunk: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    to.write(chunk, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

export interface TestSnapshot {
  readonly manifest: SnapshotManifest;
  readonly content: Uint8Array;
}

export interface SnapshotOptions {
  readonly idSuffix?: number;
  readonly chunks?: number;
}

/** Returns the manifest as a node would create it. */
export function snapshotAt(
  last: LogPosition,
  chunkBytes: number,
  { idSuffix = 0, chunks = 3 }: SnapshotOptions = {},
): TestSnapshot {
  const id = idAt(last.index, idSuffix);
  const content = contentOf(id, chunks, chunkBytes);
  const crcs = chunksOf(content, chunkBytes).map((chunk) => crc32(chunk));
  return { manifest: { ...metadataAt(last), id, bytes: content.length, chunks: crcs }, content };
}

export async function makeSnapshot(
  store: SnapshotStore,
  last: LogPosition,
  options?: SnapshotOptions,
  metadata: Partial<SnapshotMetadata> = {},
): Promise<TestSnapshot> {
  const { manifest, content } = snapshotAt(last, store.chunkBytes, options);
  const writer = store.begin(manifest.id);
  for (const chunk of chunksOf(content, store.chunkBytes)) await writeChunk(writer, chunk);
  return { manifest: await writer.finish({ ...metadataAt(last), ...metadata }), content };
}

/** Reads the chunks that earlier attempts have stored, so that the transfer resumes after them. */
export async function skipStoredChunks(incoming: IncomingSnapshot): Promise<IncomingSnapshot> {
  while ((await incoming.readStoredChunk()) !== null);
  return incoming;
}

/** Fetches the snapshot as another node would send it. */
export async function fetchSnapshot(
  store: SnapshotStore,
  { manifest, content }: TestSnapshot,
): Promise<void> {
  const incoming = await skipStoredChunks(await store.receive(manifest));
  const chunks = chunksOf(content, store.chunkBytes);
  while (incoming.next < chunks.length) {
    await writeChunk(incoming, chunks[incoming.next] ?? new Uint8Array(0));
  }
  await incoming.finish();
}

/** Returns null if the snapshot was deleted. */
export async function readSnapshot(
  store: SnapshotStore,
  id: string,
  chunks: number,
): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  for (let chunk = 0; chunk < chunks; chunk += 1) {
    const part = await store.read(id, chunk);
    if (part === null) return null;
    parts.push(part);
  }
  return Buffer.concat(parts);
}
