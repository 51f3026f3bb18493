/**
 * Reads the committed log from the data directories of stopped nodes, with Quorate's own storage and codec.
 * It works on copies, because opening a directory may repair it. The logs of two nodes must be equal as far
 * as both reach.
 */
import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import type { Entry } from '../../../src/raft/contract/entry.ts';
import type { Membership } from '../../../src/raft/contract/membership.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { openDataDirectory } from '../../../src/storage/index.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import type { CommittedEntry, CommittedLog } from '../../simulator/linearizability/index.ts';

const MAX_READ_BYTES = 8 * 1024 * 1024;

export interface StoredLog {
  readonly node: string;
  readonly entries: readonly Entry[];
}

/** The node must be down. */
export async function readStoredLog(node: string, dataDirectory: string): Promise<StoredLog> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-audit-'));
  try {
    const copy = path.join(dir, node);
    await cp(dataDirectory, copy, { recursive: true });
    const directory = await openDataDirectory({
      path: copy,
      nodeId: node,
      randomBytes,
      schedule: (delayMs, task) => {
        const timer = setTimeout(task, delayMs);
        return () => clearTimeout(timer);
      },
    });
    try {
      const log = await directory.openLog(NOBODY);
      return { node, entries: await allEntries(log) };
    } finally {
      await directory.close();
    }
  } finally {
    await rm(dir, { recursive: true });
  }
}

/** The audit only reads, so it does not need the members. */
const NOBODY: Membership = { voters: [], outgoing: [], learners: [] };

/** A log can begin after a snapshot. Other nodes have the entries before that. */
async function allEntries(log: LogStore): Promise<readonly Entry[]> {
  const { last } = log.recovered;
  const entries: Entry[] = [];
  for (let at = log.baseIndex; at < last.index; at = entries.at(-1)?.index ?? last.index) {
    entries.push(...(await readSome(log, at + 1, last.index)));
  }
  return entries;
}

async function readSome(log: LogStore, from: number, to: number): Promise<readonly Entry[]> {
  return await new Promise((resolve, reject) => {
    log.read(from, to, MAX_READ_BYTES, (error, entries) => {
      if (error === null) resolve(entries);
      else reject(error);
    });
  });
}

export interface Audit {
  readonly log: CommittedLog;
  readonly violations: readonly string[];
}

/** Returns the log up to `committed`. A majority of the nodes must have it. */
export function auditLogs(logs: readonly StoredLog[], committed: number, nodes: number): Audit {
  const violations: string[] = [];
  const whole = logs.filter(({ entries }) => entries[0]?.index === 1);
  const longest = whole.toSorted((a, b) => b.entries.length - a.entries.length)[0];
  if (longest === undefined) return { log: [], violations: ['no log could be read from its beginning'] };
  for (const log of logs) violations.push(...disagreements(longest, log, committed));
  const reaching = logs.filter(({ entries }) => (entries.at(-1)?.index ?? 0) >= committed).length;
  if (reaching * 2 <= nodes) {
    violations.push(`index ${committed} was committed, and only ${reaching} of ${nodes} logs reach it`);
  }
  return { log: commands(longest.entries.slice(0, committed)), violations };
}

function disagreements(one: StoredLog, other: StoredLog, committed: number): readonly string[] {
  for (const entry of other.entries) {
    const own = one.entries[entry.index - 1];
    if (entry.index > committed || own === undefined || sameEntry(own, entry)) continue;
    return [`${one.node} and ${other.node} committed different entries at index ${entry.index}`];
  }
  return [];
}

function sameEntry(a: Entry, b: Entry): boolean {
  if (a.index !== b.index || a.term !== b.term || a.kind !== b.kind) return false;
  if (a.kind === 'command' && b.kind === 'command') return Buffer.compare(a.data, b.data) === 0;
  return JSON.stringify(a) === JSON.stringify(b);
}

function commands(entries: readonly Entry[]): readonly CommittedEntry[] {
  return entries.flatMap((entry) =>
    entry.kind === 'command' ? [{ index: entry.index, term: entry.term, ...decodeEnvelope(entry.data) }] : [],
  );
}
