/** Holds the current version of the rules, and executes `accessChange`. */

import { invariant } from '../../base/assert.ts';
import type { HandlerResult, OperationOf } from '../../ops/index.ts';
import type { TableRows } from '../contract/state-row.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashAccess } from '../digest/state-hash.ts';
import { AccessState } from './access-state.ts';
import { decodeChanges, encodeChanges } from './change-codec.ts';
import type { AccessChange, ChangeRejection } from './changes.ts';
import { paginateRules } from './difference.ts';
import { NO_RULES } from './rules.ts';
import { applyChanges } from './rules-draft.ts';

/**
 * The size of the encoded rules: about 4,000 users who each have a password, a token and a role of their own.
 * The limit must be the same on every node.
 */
export const MAX_ACCESS_BYTES: number = 2 * 1024 * 1024;

export class AccessTable {
  /** Empty until the first change, like the digest of any other empty table. */
  readonly digest = new SetDigest();
  #current = new AccessState();
  #totals = new ItemTotals(null);
  readonly #meter: WorkMeter;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  get current(): AccessState {
    return this.#current;
  }

  /** Returns null if the changes have taken effect. */
  change({ ifRevision, changes: bytes }: OperationOf<'accessChange'>): ChangeRejection | null {
    const { rules, revision } = this.#current;
    this.#meter.charge(COST_US.accessChange + COST_US.accessByte * bytes.length);
    const changes = decodeChanges(bytes);
    if (changes === null) return { reason: 'malformed access rule changes', subject: '' };
    if (ifRevision !== 0 && ifRevision !== revision) {
      return { reason: 'the access rules were modified concurrently', subject: '' };
    }
    if (changes.length === 0) return null;
    const totals = new ItemTotals(this.#totals);
    const changed = applyChanges(rules, changes, totals.onItem);
    this.#meter.charge(COST_US.accessByte * totals.hashedBytes);
    if ('reason' in changed) return changed;
    // Revision 1 must go on meaning that no client has set rules.
    const next = new AccessState(
      changed,
      changes.every(({ type }) => type === 'requireTls') ? revision : revision + 1,
      totals.bytes,
    );
    // A full table must not keep a stolen certificate valid.
    const maxBytes = MAX_ACCESS_BYTES * (changes.every(({ type }) => type === 'revokeCertificate') ? 2 : 1);
    if (totals.bytes > Math.max(maxBytes, this.#totals.bytes)) {
      return {
        reason: 'access rules exceed the size limit',
        subject: `the limit is ${MAX_ACCESS_BYTES} bytes`,
      };
    }
    // The next check of permissions merges all grants of a changed role again (permissions.ts).
    for (const role of new Set(changes.filter((each) => 'grant' in each).map((each) => each.role))) {
      this.#meter.charge(COST_US.row * (changed.roles.get(role)?.size ?? 0));
    }
    this.#set(next, totals);
    return null;
  }

  /** Returns the rows of the present rules, one on each page. Each is encoded when it is read. */
  pages(): Iterable<readonly TableRows['access'][]> {
    const { revision, rules, isInitial } = this.#current;
    if (isInitial) return [];
    return {
      *[Symbol.iterator]() {
        for (const page of paginateRules(rules)) {
          yield [{ type: 'access', revision, changes: encodeChanges(page) }];
        }
      },
    };
  }

  /** Adds the next row of a snapshot to the rules. */
  restore(row: TableRows['access']): void {
    const changes = decodeChanges(row.changes);
    const totals = new ItemTotals(this.#totals);
    const rules = changes === null ? null : applyChanges(this.#current.rules, changes, totals.onItem);
    invariant(rules !== null && !('reason' in rules), 'invalid access rules in snapshot');
    this.#set(new AccessState(rules, row.revision, totals.bytes), totals);
  }

  /** Replaces all rules and their revision. */
  replace({ rules, revision }: AccessState): void {
    this.#set(new AccessState(NO_RULES, revision), new ItemTotals(null));
    for (const page of paginateRules(rules)) {
      this.restore({ type: 'access', revision, changes: encodeChanges(page) });
    }
  }

  #set(state: AccessState, totals: ItemTotals): void {
    this.#current = state;
    this.#totals = totals;
    this.digest.set(totals.digest);
    this.digest.add(hashAccess(String(state.revision)));
  }
}

/** The digest and the size of one version of the rules, as sums over its items. */
class ItemTotals {
  readonly digest = new SetDigest();
  /** The size of all items as one JSON list: a bracket, and each item with the comma or bracket after it. */
  bytes: number;
  hashedBytes = 0;

  constructor(before: ItemTotals | null) {
    this.bytes = before?.bytes ?? 1;
    if (before !== null) this.digest.set(before.digest);
  }

  readonly onItem = (sign: 1 | -1, item: AccessChange): void => {
    const text = JSON.stringify(item);
    this.bytes += sign * (text.length + 1);
    this.hashedBytes += text.length;
    if (sign === 1) this.digest.add(hashAccess(text));
    else this.digest.subtract(hashAccess(text));
  };
}

export function executeAccessChange(
  {
    tables: { access },
    revision,
  }: { readonly tables: { readonly access: AccessTable }; readonly revision: number },
  operation: OperationOf<'accessChange'>,
): HandlerResult<'accessChange'> {
  const rejection = access.change(operation);
  if (rejection === null) return { type: 'accessChange', revision, accessRevision: access.current.revision };
  return { type: 'failure', revision, failure: { code: 'ACCESS_CHANGE_REJECTED', ...rejection } };
}
