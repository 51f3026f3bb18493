/** Holds the current version of the rules, and executes `accessChange`. */
import type { HandlerResult, OperationOf } from '../../ops/index.ts';
import { invariant } from '../contract/assert.ts';
import type { TableRows } from '../contract/state-row.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashAccess } from '../digest/state-hash.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import { AccessState, FIRST_ACCESS_REVISION } from './access-state.ts';
import { decodeChanges } from './change-codec.ts';
import { applyChanges, type ChangeRejection } from './changes.ts';
import { NO_RULES } from './rules.ts';

/**
 * The size of the encoded rules: about 4,000 users who each have a password, a token and a role of their own. Every
 * change copies and hashes them in one step. The limit must be the same on every node.
 */
export const MAX_ACCESS_BYTES: number = 2 * 1024 * 1024;

export class AccessTable {
  /** Empty until the first change, like the digest of any other empty table. */
  readonly digest = new SetDigest();
  #current = new AccessState();

  get current(): AccessState {
    return this.#current;
  }

  /** Returns null if the changes have taken effect. */
  change({ ifRevision, changes: bytes }: OperationOf<'accessChange'>): ChangeRejection | null {
    const { rules, revision, encoded } = this.#current;
    const changes = decodeChanges(bytes);
    if (changes === null) return { reason: 'the changes are malformed', subject: '' };
    if (ifRevision !== 0 && ifRevision !== revision)
      return { reason: 'the rules have changed meanwhile', subject: '' };
    if (changes.length === 0) return null;
    const changed = applyChanges(rules, changes);
    if ('reason' in changed) return changed;
    // Revision 1 must go on meaning that no client has set rules.
    const next = new AccessState(
      changed,
      changes.every(({ type }) => type === 'requireTls') ? revision : revision + 1,
    );
    // A full table must not keep a stolen certificate valid.
    const maxBytes = MAX_ACCESS_BYTES * (changes.every(({ type }) => type === 'revokeCertificate') ? 2 : 1);
    if (next.encoded.length > Math.max(maxBytes, encoded.length))
      return { reason: 'the rules would be too large', subject: `the limit is ${MAX_ACCESS_BYTES} bytes` };
    this.#set(next);
    return null;
  }

  rows(): readonly TableRows['access'][] {
    const { revision, rules, encoded } = this.#current;
    return revision === FIRST_ACCESS_REVISION && !rules.usesTls
      ? []
      : [{ type: 'access', revision, changes: encoded }];
  }

  restore(row: TableRows['access']): void {
    const changes = decodeChanges(row.changes);
    const rules = changes === null ? null : applyChanges(NO_RULES, changes);
    invariant(rules !== null && !('reason' in rules), 'the access rules of a snapshot must be valid');
    this.#set(new AccessState(rules, row.revision));
  }

  #set(state: AccessState): void {
    this.#current = state;
    this.digest.set(hashAccess(state.revision, state.encoded));
  }
}

export function executeAccessChange(
  { tables: { access }, revision }: StateWithTables<{ readonly access: AccessTable }>,
  operation: OperationOf<'accessChange'>,
): HandlerResult<'accessChange'> {
  const rejection = access.change(operation);
  if (rejection === null) return { type: 'accessChange', revision, accessRevision: access.current.revision };
  return { type: 'failure', revision, failure: { code: 'ACCESS_CHANGE_REJECTED', ...rejection } };
}
