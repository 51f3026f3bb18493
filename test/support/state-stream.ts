import type { StateRow } from '../../src/kv/contract/state-row.ts';
import { StateRowWriter } from '../../src/wire/snapshots/state-writer.ts';

/** Copies of the chunks that contain the rows. The last one is not full. */
export function stateChunks(rows: Iterable<StateRow>, chunkBytes: number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  const writer = new StateRowWriter(chunkBytes);
  for (const row of rows) {
    writer.write(row);
    for (; writer.isFull; writer.next()) chunks.push(writer.chunk.slice());
  }
  return [...chunks, writer.chunk.slice()];
}

/** Joins all chunks. */
export function stateStream(rows: Iterable<StateRow>): Uint8Array {
  return new Uint8Array(Buffer.concat(stateChunks(rows, 4_096)));
}
