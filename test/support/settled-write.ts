import { QuorateError } from '../../src/client/index.ts';
import type { Database } from './cluster.ts';

export interface SettledWrite {
  readonly revision: number;
  /** How often the result of an attempt was unknown before a read revealed it. */
  readonly unknown: number;
  /** How often the write was rejected and tried again. */
  readonly rejected: number;
}

/** The longest time for a write, including leader changes. */
const WAIT_TIMEOUT_MS = 20_000;

/**
 * Creates a key exactly once. The condition makes a repeated attempt harmless, and a read reveals the result
 * of an unknown one. Each key must be written by only one principal.
 */
export async function createOnce(db: Database, key: string, value: string): Promise<SettledWrite> {
  const deadline = performance.now() + WAIT_TIMEOUT_MS;
  let unknown = 0;
  let rejected = 0;
  for (;;) {
    try {
      const { revision } = await db.put(key, value, { ifAbsent: true });
      return { revision, unknown, rejected };
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      // Either another client has written the key, or a rejected write has taken effect.
      if (error.code === 'CONFLICT' && unknown === 0) throw error;
      if (performance.now() > deadline) throw error;
      if (error.outcome === 'unknown' || error.code === 'CONFLICT') {
        if (error.outcome === 'unknown') unknown += 1;
        const revision = await createdRevision(db, key, value);
        if (revision !== null) return { revision, unknown, rejected };
      } else if (error.retryable) {
        rejected += 1;
      } else {
        throw error;
      }
    }
  }
}

async function createdRevision(db: Database, key: string, value: string): Promise<number | null> {
  try {
    const entry = await db.get(key);
    if (entry === undefined) return null;
    if (entry.text() !== value) throw new Error(`${key} holds what nobody wrote`);
    return entry.createRevision;
  } catch (error) {
    if (QuorateError.is(error) && error.retryable) return null;
    throw error;
  }
}
