/**
 * Loads the state with which a node starts: the newest complete snapshot, or an empty state if the log begins
 * at the first entry.
 */

import type { StateMachine } from '../../../kv/index.ts';
import { createStateMachine } from '../../../kv/index.ts';
import type { Entry } from '../../../raft/contract/entry.ts';
import type { LogIndex, LogPosition } from '../../../raft/contract/types.ts';
import { FILE_READ_AHEAD_COUNT, readAhead, type SnapshotStore } from '../../../storage/index.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import { batchOf } from '../../../wire/log/envelope.ts';
import type { Genesis, SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import type { NodeSettings } from '../../config/settings.ts';
import type { NodeHost } from '../../host/node-host.ts';
import type { StateOptions } from './chunks.ts';
import { SnapshotDecoder } from './chunks.ts';

export interface RestoredState {
  readonly machine: StateMachine;
  /** The last log entry that `machine` contains. */
  readonly last: LogPosition;
}

/** Returns the options for every state machine of a node. */
export function stateOptions(settings: NodeSettings, host: NodeHost): StateOptions {
  return { stateLimits: host.stateLimits, newMemory: () => host.stateMemory(settings) };
}

const LOG_START: LogPosition = { index: 0, term: 0 };

/**
 * Loads the newest intact snapshot. A node normally keeps two snapshots and the log since the older one. So
 * if the newest snapshot is corrupt, the node can still start; it only has more log to replay.
 */
export async function restoreState(
  store: SnapshotStore,
  logBase: LogIndex,
  options: StateOptions & { readonly genesis: Genesis | null },
  warn: (message: string) => void,
): Promise<RestoredState> {
  for (const manifest of store.manifests) {
    if (manifest.last.index < logBase) break;
    try {
      return await decodeSnapshot(
        manifest,
        options,
        (index) => store.read(manifest.id, index),
        FILE_READ_AHEAD_COUNT,
      );
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'CORRUPT') throw error;
      warn(`${error.message}; falling back to an older snapshot`);
      store.markCorrupt(manifest);
    }
  }
  if (logBase === 0) {
    const encoded = options.genesis?.firstRules;
    const firstRules = encoded === undefined ? undefined : Buffer.from(encoded, 'base64');
    return {
      machine: createStateMachine(options.stateLimits, options.newMemory(), firstRules),
      last: LOG_START,
    };
  }
  if (store.readError !== null) throw store.readError;
  const hint = 'Keep the directory, and restore a snapshot (quorate snapshot restore).';
  throw errorWithHint(
    'REPAIRING',
    `all snapshots are corrupt, and the log begins after index ${logBase}`,
    hint,
  );
}

/** Builds the state of a snapshot from the chunks that `read` returns, in order. Rejects with CORRUPT. */
export async function decodeSnapshot(
  manifest: SnapshotManifest,
  options: StateOptions,
  read: (index: number) => Promise<Uint8Array | null>,
  concurrentReads = 1,
): Promise<RestoredState> {
  const state = new SnapshotDecoder(manifest, options);
  try {
    const chunks = readAhead(concurrentReads, async (index) => {
      if (index >= manifest.chunks.length) return null;
      const chunk = await read(index);
      if (chunk === null) throw new QuorateError('CORRUPT', `snapshot ${manifest.id} is missing data`);
      return chunk;
    });
    for await (const chunk of chunks) state.add(chunk);
    return { machine: state.finish(), last: manifest.last };
  } catch (error) {
    state.abandon();
    throw error;
  }
}

/** Applies the next entry of a log to a state that serves no requests. */
export function applyEntry(machine: StateMachine, entry: Entry): void {
  machine.applyBatch(entry, batchOf(entry));
}
