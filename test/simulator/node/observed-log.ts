/**
 * Wraps a node's log store, and reports durable writes and read entries to the invariant checkers. After a
 * truncation the wrapper immediately reads the new entries back, as a leader would do later. This reliably
 * detects a store that still returns truncated entries, for example from a cache; ordinary reads would hit
 * such a bug only rarely.
 */
import type { Entry } from '../../../src/raft/contract/entry.ts';
import type { LogWrite } from '../../../src/raft/contract/io.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { LOG_READS_MATCH_WRITES } from '../invariants/disks/log-reads-match-writes.ts';
import { InvariantViolation, type Observation } from '../invariants/model/invariant.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { SimulatedProcess } from './simulated-process.ts';

const PAGE_BYTES = 4 * 1024 * 1024;

/**
 * Returns the wrapped log store. Its callbacks run through `self.run`, so they wait while the process is
 * paused.
 */
export function observedLog(
  log: LogStore,
  node: MemberId,
  self: SimulatedProcess,
  observe: (observation: Observation) => void,
  kernel: Kernel,
): LogStore {
  /**
   * A counter that increases when a truncation begins and again when it ends: it is odd during a truncation.
   */
  let truncations = 0;
  const read: LogStore['read'] = (from, to, maxBytes, done) => {
    const before = truncations;
    kernel.expectMicrotasks();
    log.read(from, to, maxBytes, (error, entries) => {
      // A read that overlaps a truncation may or may not see the removed entries, so do not report it to the
      // checkers.
      const isSettled = before % 2 === 0 && truncations === before;
      if (error === null && isSettled) observe({ type: 'read', node, from, entries });
      done(error, entries);
    });
  };
  const readBack = ({ truncateFrom, append }: LogWrite): void => {
    const last = append.at(-1)?.index ?? 0;
    // Read twice: all entries from the truncation point on, and then only the last entry. The log store
    // starts these two reads at different database keys, and either lookup could return truncated entries.
    for (const from of new Set([truncateFrom ?? last, last])) {
      read(from, last, PAGE_BYTES, (error) => {
        if (error === null || !self.isAlive || isIoError(error)) return;
        kernel.fail(new InvariantViolation(LOG_READS_MATCH_WRITES, node, kernel.now(), error.message));
      });
    }
  };
  return {
    recovered: log.recovered,
    clusterTimeMs: log.clusterTimeMs,
    get baseIndex() {
      return log.baseIndex;
    },
    get writes() {
      return log.writes;
    },
    compact: (through, gone) => log.compact(through, (base) => self.run(() => gone(base))),
    write: (write, done) => {
      const isTruncation = write.truncateFrom !== null;
      if (isTruncation) truncations += 1;
      log.write(write, (error) => {
        if (isTruncation) truncations += 1;
        if (error === null) observe({ type: 'durable', node, through: write.seq });
        if (error === null && self.isAlive && isTruncation && write.append.length > 0) readBack(write);
        if (error !== null) self.usesPromises = true;
        self.run(() => done(error));
      });
    },
    read: (from, to, maxBytes, done) =>
      read(from, to, maxBytes, (error, entries) => self.run(() => done(error, entries))),
    check: (place, done) => {
      kernel.expectMicrotasks();
      log.check(place, (error, checked) => self.run(() => done(error, checked)));
    },
    close: () => log.close(),
  };
}

/**
 * Reads all entries that the log contained when it was opened, from the first uncompacted entry to the last.
 */
export async function readRecoveredEntries(log: LogStore): Promise<readonly Entry[]> {
  const { base, last } = log.recovered;
  const entries: Entry[] = [];
  while (base.index + entries.length < last.index) {
    const from = base.index + entries.length + 1;
    const page = await new Promise<readonly Entry[]>((resolve, reject) => {
      log.read(from, last.index, PAGE_BYTES, (error, found) => {
        if (error === null) resolve(found);
        else reject(error);
      });
    });
    if (page.length === 0) throw new Error(`the log has no entry at index ${from}`);
    for (const entry of page) entries.push(entry);
  }
  return entries;
}

function isIoError(error: Error): boolean {
  return QuorateError.is(error) && error.code === 'IO_FAILED';
}
