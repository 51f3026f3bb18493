import type { Entry } from '../../../src/raft/contract/entry.ts';
import type { LogWrite } from '../../../src/raft/contract/io.ts';
import type { Membership } from '../../../src/raft/contract/membership.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { LogStore } from '../../../src/storage/index.ts';

export function nodeId(name: string): MemberId {
  if (!isNodeId(name)) throw new Error('a node id has at least one character');
  return name;
}

function isNodeId(name: string): name is MemberId {
  return name !== '';
}

export const MEMBERS: Membership = {
  voters: ['n1', 'n2', 'n3'].map(nodeId),
  outgoing: [],
  learners: [],
};

export function writeToLog(log: LogStore, write: LogWrite): Promise<void> {
  return new Promise((resolve, reject) => {
    log.write(write, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

export function readEntries(
  log: LogStore,
  from: number,
  to: number,
  maxBytes = 1e9,
): Promise<readonly Entry[]> {
  return new Promise((resolve, reject) => {
    log.read(from, to, maxBytes, (error, entries) => {
      if (error === null) resolve(entries);
      else reject(error);
    });
  });
}

/** Reads the whole log at once. */
export async function readWholeLog(log: LogStore, last: number): Promise<readonly Entry[]> {
  return last === log.baseIndex ? [] : readEntries(log, log.baseIndex + 1, last);
}

export function command(index: number, term: number, text: string): Entry {
  return { kind: 'command', index, term, data: Uint8Array.from(Buffer.from(text)) };
}

export function commands(from: number, to: number, term: number): readonly Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) =>
    command(from + i, term, `entry ${from + i}/${term}`),
  );
}

let seq = 0;

/** Returns a write that appends the entries, in the term of the last one (1 if there is none). */
export function append(entries: readonly Entry[], more: Partial<LogWrite> = {}): LogWrite {
  seq += 1;
  const term = entries.at(-1)?.term ?? 1;
  const hardState = { term, votedFor: nodeId('n2') };
  return { seq, hardState, truncateFrom: null, append: entries, commitHint: 0, ...more };
}
