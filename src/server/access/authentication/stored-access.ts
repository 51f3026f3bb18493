/**
 * Keeps the newest access rules that this node has applied in its data directory, so that a restart never
 * widens access. One write is in progress at a time, and the next one takes the newest version. Each page is
 * encoded in a turn of its own.
 */
import { AccessState } from '../../../kv/access/access-state.ts';
import { decodeChanges, encodeChanges } from '../../../kv/access/change-codec.ts';
import { paginateRules } from '../../../kv/access/difference.ts';
import { NO_RULES } from '../../../kv/access/rules.ts';
import { applyChanges } from '../../../kv/access/rules-draft.ts';
import { type AccessRecord, decodeAccessRecord } from '../../../storage/index.ts';
import type { HostClock } from '../../host/node-host.ts';
import type { NodeAccess } from './node-access.ts';

interface StoredAccessParts {
  readonly access: NodeAccess;
  readonly clock: Pick<HostClock, 'endOfTurn'>;
  readonly save: (record: AccessRecord) => Promise<void>;
  readonly failed: (error: unknown) => void;
}

export interface AppliedRules extends Pick<AccessRecord, 'logId' | 'term'> {
  readonly state: AccessState;
}

export class StoredAccess {
  readonly #parts: StoredAccessParts;
  /** The rules that the file has once all writes are done. */
  #newest: AppliedRules | 'no file' | 'corrupt' = 'no file';
  /** The rules of the write that has not begun yet. */
  #queued: { rules: AppliedRules } | null = null;
  #saving: Promise<void> = Promise.resolve();

  constructor(parts: StoredAccessParts) {
    this.#parts = parts;
  }

  /** Resolves when the rules that were adopted so far are durable, or `failed` has been called. */
  get saved(): Promise<void> {
    return this.#saving;
  }

  /** Puts the rules of the file in force; `file` is null if there is none. Call it before the ports open. */
  load(file: Uint8Array | null): void {
    if (file === null) return;
    const rules = decodeRules(file);
    this.#newest = rules ?? 'corrupt';
    this.#parts.access.restore(rules?.state ?? 'corrupt');
  }

  /**
   * Puts the rules of the runtime in force, and stores them. Returns false if the node has applied newer ones
   * before.
   */
  adopt(applied: AppliedRules): boolean {
    const order = this.#compare(applied);
    if (order < 0) return false;
    this.#parts.access.update(applied.state);
    if (order > 0) this.#enqueue(applied);
    return true;
  }

  /**
   * Returns a negative number if the rules are older than those of the file, and 0 if the file can stay as it
   * is.
   */
  #compare({ state, logId, term }: AppliedRules): number {
    const newest = this.#newest;
    if (newest === 'no file') return state.isInitial ? 0 : 1;
    // A new log gives rules only from the entry that made the node a member, which is later than all of its
    // former log.
    if (newest === 'corrupt' || logId !== newest.logId) return 1;
    const order = rulesVersionOf(state) - rulesVersionOf(newest.state);
    // An entry of a later term follows all that was committed before. So a lower version is no replay: the
    // whole cluster was set back to older copies, and may never reach the stored version.
    return term > newest.term ? Math.abs(order) : order;
  }

  #enqueue(rules: AppliedRules): void {
    this.#newest = rules;
    if (this.#queued !== null) {
      this.#queued.rules = rules;
      return;
    }
    const queued = { rules };
    this.#queued = queued;
    this.#saving = this.#saving
      .then(() => {
        this.#queued = null;
        return this.#save(queued.rules);
      })
      .catch(this.#parts.failed);
  }

  async #save({ state, logId, term }: AppliedRules): Promise<void> {
    const { clock, save } = this.#parts;
    const pages: Uint8Array[] = [];
    for (const page of paginateRules(state.rules)) {
      if (pages.length > 0) await new Promise<void>((resolve) => void clock.endOfTurn(resolve));
      pages.push(encodeChanges(page));
    }
    await save({ logId, term, revision: state.revision, pages });
  }
}

/** Grows with every change. `requireTls` is the only change that keeps the revision, and is never undone. */
export function rulesVersionOf({ revision, rules }: AccessState): number {
  return revision + Number(rules.usesTls);
}

/** Decodes the access file; null if it is corrupt. */
export function decodeRules(file: Uint8Array): AppliedRules | null {
  const record = decodeAccessRecord(file);
  if (record === null) return null;
  let rules = NO_RULES;
  for (const page of record.pages) {
    const changes = decodeChanges(page);
    const changed = changes === null ? null : applyChanges(rules, changes);
    if (changed === null || 'reason' in changed) return null;
    rules = changed;
  }
  return { state: new AccessState(rules, record.revision), logId: record.logId, term: record.term };
}
