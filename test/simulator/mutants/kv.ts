/** Mutants in the state machine. */
import type { Mutant } from './mutant.ts';

export const KV: readonly Mutant[] = [
  {
    name: 'kv-import-batch-applied-again',
    effect: 'A late copy of a batch puts older records back, and the import cannot finish.',
    file: 'src/kv/imports/import-operations.ts',
    find: 'if (batch.number <= running.batchCount) return response;',
    replace: '',
    detector: { test: 'test/unit/kv/imports.test.ts' },
  },
  {
    name: 'server-import-serves-reads',
    effect: 'Clients read the keys of an unfinished import.',
    file: 'src/server/loop/reads/import-check.ts',
    find: "const readsData = query.type !== 'get' || query.keys.length > 0;",
    replace: "const readsData = query.type !== 'get';",
    detector: { simulator: { load: 'light', kinds: ['import'] } },
  },
  {
    name: 'kv-absent-value-differs',
    effect:
      'The comparison "value is not X" is true for an absent key, so a conditional write succeeds where etcd and the documentation reject it.',
    file: 'src/kv/records/compare.ts',
    find: "return operand.type !== 'value' && satisfiesOperator(operator, compareNumbers(0, numericOperand(operand)));",
    replace:
      "return operand.type === 'value' ? operator === '!=' : satisfiesOperator(operator, compareNumbers(0, numericOperand(operand)));",
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-principal-fills-table',
    effect: 'One principal can use all sessions, leases and fences, and other principals get none.',
    file: 'src/kv/tables/principal-quotas.ts',
    find: 'return own < weight * free ? null : { code, principal, own, free, limit: this.maxRows };',
    replace: 'return free > 0 ? null : { code, principal, own, free, limit: this.maxRows };',
    detector: { test: 'test/unit/kv/principal-quotas.test.ts' },
  },
  {
    name: 'kv-change-reads-the-present',
    effect:
      'The value of an old change is read from the present state. A watch that catches up gets the newest value repeatedly, and none of the earlier ones.',
    file: 'src/kv/records/change-log.ts',
    find: 'const later = this.#later ?? this.#firstLater(); if (later !== null) return this.#history.events.recordBefore(later, key); return this.#records.read(this.#records.rowOf(this.text), key);',
    replace: `const row = this.#records.find(this.text);
    return row === undefined ? null : this.#records.read(row, key);`,
    detector: { firstSeed: 2, simulator: { locks: 'never' } },
  },
  {
    name: 'kv-cleanup-removes-compact-revision',
    effect:
      'Cleaning up also deletes the events of the oldest readable revision. A watch that begins there misses a deletion.',
    file: 'src/kv/history/history.ts',
    find: 'events.revision(front) < this.#compactRevision;',
    replace: 'events.revision(front) <= this.#compactRevision;',
    detector: { simulator: { snapshots: 'never' } },
  },
  {
    name: 'kv-cold-block-freed-with-first',
    effect:
      'A block outside of memory is freed with the first of its values that is deleted, and the others are lost.',
    file: 'src/kv/rows/value-blocks.ts',
    find: 'if (block.liveBytes === 0 && number !== this.#openNumber) this.#freeBlock(number, block);',
    replace: `const isDone = block.content === null || block.liveBytes === 0;
    if (isDone && number !== this.#openNumber) this.#freeBlock(number, block);`,
    detector: { simulator: { watches: 'never' } },
  },
  {
    name: 'kv-compacts-the-future',
    effect:
      'A compaction above the present revision is accepted. Nothing can be read until the store has reached that revision.',
    file: 'src/kv/operations/execute-operations.ts',
    find: "if (revision > state.revision + 1) { return failureResponse(state, { code: 'FUTURE_REVISION', revision: state.revision }); }",
    replace: '',
    detector: { firstSeed: 3, simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-conflict-takes-revision',
    effect:
      'A write with a failed condition uses up a revision, so a client that counts revisions expects a change that does not exist.',
    file: 'src/kv/operations/execute-operations.ts',
    find: "if (!areConditionsMet(conditions, current)) return conflictResponse(state, row, key); const lease = wanted === 'keep' ? leaseOf(records, row) : wanted;",
    replace: `if (!areConditionsMet(conditions, current)) {
    state.allocateRevision();
    return conflictResponse(state, row, key);
  }
  const lease = wanted === 'keep' ? leaseOf(records, row) : wanted;`,
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-delete-keeps-revision',
    effect: 'A delete has the revision of the write before it, so reads and watches by revision miss it.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'records.remove(text, row, state.allocateRevision());',
    replace: 'records.remove(text, row, state.revision);',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-digest-without-compact-revision',
    effect:
      'The digest does not include the oldest readable revision. Replicas that differ in it seem equal, and the wrong one is never repaired.',
    file: 'src/kv/digest/state-hash.ts',
    find: 'numbers.setFloat64(16, compactRevision, true);',
    replace: '',
    detector: { test: 'test/unit/kv/digest.test.ts' },
  },
  {
    name: 'kv-entry-shares-revision',
    effect:
      'All operations of one log entry have the same revision. Writes of several clients cannot be distinguished, and a later condition on the revision matches all of them.',
    file: 'src/kv/entry/apply-progress.ts',
    find: 'this.#valueMode = valueMode; this.#changed = false;',
    replace: 'this.#valueMode = valueMode; if (ordinal === 0) this.#changed = false;',
    detector: { test: 'test/unit/kv/revisions.test.ts' },
  },
  {
    name: 'kv-failed-txn-keeps-half',
    effect:
      'A transaction with a failed step is not rolled back, so a transfer debits one account and never credits the other.',
    file: 'src/kv/operations/txn.ts',
    find: 'yield* state.rollBack(start);',
    replace: '',
    detector: { firstSeed: 2, simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-far-pointer-overshoots',
    effect:
      'The search in the history of a frequently changed key skips too many events, so historical reads return later values.',
    file: 'src/kv/history/event-ring.ts',
    find: 'const back = far >= boundary ? far : this.previous(number);',
    replace: 'const back = far > 0 ? far : this.previous(number);',
    detector: { test: 'test/unit/kv/history.test.ts' },
  },
  {
    name: 'kv-fence-holds-while-free',
    effect:
      'A token stays valid after its lease has ended, as long as no other client has taken the lock. External resources get a wrong answer about the token.',
    file: 'src/kv/fences/fence-operations.ts',
    find: 'return currentTokenOf(state, keyToLatin1(waitQueue)) === token;',
    replace:
      'const current = currentTokenOf(state, keyToLatin1(waitQueue)); return current === null || current === token;',
    detector: { simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-fence-ignored-in-txn',
    effect:
      'Fences are checked for single writes, but not for the steps of a transaction. A client that has lost the lock can still write with one.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'return checkFenceAndWrite(state, withSequentialSuffix(state, operation));',
    replace:
      'return barred(state, operation) ?? checkFenceAndWrite(state, withSequentialSuffix(state, operation));',
    also: [
      {
        file: 'src/kv/operations/execute-operations.ts',
        find: 'function checkFenceAndWrite( state: KvState, operation: WriteOperation, ): Resumable<WriteResponse | FailureResponse> {',
        replace: `function barred(state: KvState, operation: WriteOperation): FailureResponse | null {
  const fenceFailure = checkFence(state, operation);
  return fenceFailure === null ? null : failureResponse(state, fenceFailure);
}

function checkFenceAndWrite(state: KvState, operation: WriteOperation): Resumable<WriteResponse | FailureResponse> {`,
      },
      {
        file: 'src/kv/operations/execute-operations.ts',
        find: 'const fenceFailure = checkFence(state, operation); if (fenceFailure !== null) return failureResponse(state, fenceFailure);',
        replace: '',
      },
    ],
    detector: { simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-fence-older-token-passes',
    effect:
      "Tokens are compared in the wrong direction, so earlier ones are accepted. A client that was paused beyond the end of its lease overwrites its successor's data.",
    file: 'src/kv/fences/fence-operations.ts',
    find: 'return currentTokenOf(state, keyToLatin1(waitQueue)) === token;',
    replace: 'return (currentTokenOf(state, keyToLatin1(waitQueue)) ?? 0) >= token;',
    detector: { simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-fence-needs-no-token',
    effect: 'Only writes with a token are checked, so any client can write under a fenced prefix.',
    file: 'src/kv/fences/fence-operations.ts',
    find: 'if (fence === undefined && state.tables.fences.size === 0) return null;',
    replace: 'if (fence === undefined) return null;',
    detector: {
      firstSeed: 2,
      simulator: { minutes: 0.2, load: 'light', extras: 'never' },
      invariant: 'writes under a fenced prefix need its token',
    },
  },
  {
    name: 'kv-fence-token-is-version',
    effect:
      'The token is the version of the first sequential key instead of its revision, so it starts again with each holder.',
    file: 'src/kv/fences/fence-operations.ts',
    find: 'return token > state.origin.revision ? token : null;',
    replace: 'return records.read(records.rowOf(first), new Uint8Array()).version;',
    detector: {
      simulator: { minutes: 0.2, load: 'light', extras: 'never' },
      invariant: 'each lock holder gets a larger token',
    },
  },
  {
    name: 'kv-fenced-put-only-checked',
    effect: 'A put with a valid token is acknowledged without being applied.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'if (fenceFailure !== null) return failureResponse(state, fenceFailure);',
    replace:
      "if (fenceFailure !== null) return failureResponse(state, fenceFailure); if (operation.type === 'put' && operation.fence !== undefined) return { type: 'put', revision: state.revision, previous: null };",
    detector: {
      simulator: { minutes: 0.2, load: 'light', extras: 'never' },
      invariant: 'no update under a lock is lost',
    },
  },
  {
    name: 'kv-sequential-key-without-lease',
    effect: 'A sequential key is not attached to its lease, so a holder that dies keeps the lock for ever.',
    file: 'src/kv/operations/sequential-key.ts',
    find: 'conditions: ABSENT };',
    replace: 'conditions: ABSENT, lease: undefined };',
    detector: {
      simulator: { minutes: 0.2, load: 'light', extras: 'never' },
      invariant: 'a lock is free when its holders are gone',
    },
  },
  {
    name: 'kv-fence-range-looks-at-start',
    effect:
      'For a range deletion, only the first key is compared with the fenced prefixes. A deletion that begins before a fenced prefix also deletes the keys in it.',
    file: 'src/kv/fences/fence-table.ts',
    find: 'const end = range.end === null ? this.size : this.#countBelow(range.end);',
    replace: 'const end = 0;',
    detector: { test: 'test/unit/kv/fences.test.ts' },
  },
  {
    name: 'kv-fence-shorter-prefix-wins',
    effect:
      'If a key is in two fenced prefixes, the shorter one counts. A part that is assigned to another lock still requires the token of the first.',
    file: 'src/kv/fences/fence-table.ts',
    find: 'this.#lengths = [...new Set(lengths)].toSorted((left, right) => right - left);',
    replace: 'this.#lengths = [...new Set(lengths)].toSorted((left, right) => left - right);',
    detector: { test: 'test/unit/kv/fences.test.ts' },
  },
  {
    name: 'kv-fence-token-is-last-put',
    effect:
      'The token is the revision of the last put of a sequential key instead of the first. A client that writes to its key loses its lock.',
    file: 'src/kv/fences/fence-operations.ts',
    find: "import { keyToLatin1, toLatin1Range } from '../tables/key-text.ts';",
    replace: "import { keyToLatin1, latin1ToBytes, toLatin1Range } from '../tables/key-text.ts';",
    also: [
      {
        file: 'src/kv/fences/fence-operations.ts',
        find: 'const token = records.createRevision(records.rowOf(first));',
        replace: 'const token = records.read(records.rowOf(first), latin1ToBytes(first)).modRevision;',
      },
    ],
    detector: { firstSeed: 2, simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-fence-verify-accepts-older',
    effect:
      'Verifying a token succeeds although there is a newer one. A resource accepts requests of a client that has lost the lock.',
    file: 'src/kv/fences/fence-operations.ts',
    find: "return { type: 'fenceVerify', holds: current === query.token, current };",
    replace: "return { type: 'fenceVerify', holds: current !== null && current >= query.token, current };",
    detector: {
      simulator: { minutes: 0.2, load: 'light', extras: 'never' },
      invariant: 'a replaced token is rejected',
    },
  },
  {
    name: 'kv-fences-end-with-restore',
    effect:
      'A restored cluster has the records of the old one, but not its fenced prefixes. Clients can write there without the lock.',
    file: 'src/kv/state/new-cluster.ts',
    find: "import type { KvState } from './state.ts';",
    replace:
      "import { keyToLatin1 } from '../tables/key-text.ts'; import type { KvState } from './state.ts';",
    also: [
      {
        file: 'src/kv/state/new-cluster.ts',
        find: 'const { leases, sessions, history, clocks } = state.tables;',
        replace: 'const { leases, sessions, fences, history, clocks } = state.tables;',
      },
      {
        file: 'src/kv/state/new-cluster.ts',
        find: 'state.restore({',
        replace:
          'for (const { prefix } of fences.list()) fences.remove(keyToLatin1(prefix)); state.restore({',
      },
    ],
    detector: { test: 'test/unit/kv/new-cluster.test.ts' },
  },
  {
    name: 'kv-fences-not-in-snapshot',
    effect:
      'Snapshots do not contain the fenced prefixes. A node that starts from one accepts writes that all others reject.',
    file: 'src/kv/state/capture.ts',
    find: 'fences: [this.#fences],',
    replace: 'fences: [],',
    detector: { simulator: { extras: 'never', minutes: 0.2 } },
  },
  {
    name: 'kv-full-page-is-last',
    effect:
      'A page that ends because of its size is marked as the last one, so a scan silently ends too early.',
    file: 'src/kv/records/reads.ts',
    find: "return { type: 'scan', records: found, count: found.length, more: found.length < texts.length };",
    replace: "return { type: 'scan', records: found, count: found.length, more: texts.length > maxRecords };",
    detector: { firstSeed: 12, simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-lease-keys-end-apart',
    effect:
      'When a lease ends, each of its keys is deleted at a separate revision, so reads and watches see a part of them.',
    file: 'src/kv/leases/lease-operations.ts',
    find: 'if (size > 0) deleteExpiredKeys(state, keys.keys(ALL_KEYS, size));',
    replace: `for (const text of keys.keys(ALL_KEYS, size)) {
    state.startNewRevision();
    Array.from(state.tables.records.removeKeys([text], state.allocateRevision()));
  }`,
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-lease-of-anybody',
    effect:
      'With access rules, a principal can use the leases of others. It ends them, and with them deletes keys that it may not write.',
    file: 'src/kv/leases/lease-operations.ts',
    find: 'lease === null || !canViewLease(state, lease)',
    replace: 'lease === null',
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'kv-lease-put-stays-attached',
    effect:
      'A key that is put without a lease stays attached to its earlier lease, and is deleted when that ends.',
    file: 'src/kv/records/record-table.ts',
    find: 'this.#leases.detach(from, text);',
    replace: 'if (to !== NO_LEASE) this.#leases.detach(from, text);',
    detector: { simulator: { snapshots: 'never', minutes: 0.1 } },
  },
  {
    name: 'kv-lease-renewal-adds-up',
    effect:
      'A renewal adds the TTL to the remaining time, so a lease outlives its owner by the sum of its renewals.',
    file: 'src/kv/leases/lease-operations.ts',
    find: 'state.tables.leases.renew(id, state.clusterTimeMs + ttlMs);',
    replace: 'state.tables.leases.renew(id, (state.tables.leases.find(id)?.deadlineMs ?? 0) + ttlMs);',
    detector: { firstSeed: 2, simulator: { snapshots: 'never', minutes: 0.2 } },
  },
  {
    name: 'kv-lease-renewed-ends',
    effect: 'A lease ends although it was renewed after the leader had found it expired.',
    file: 'src/kv/leases/lease-operations.ts',
    find: 'if (lease === null || lease.deadlineMs > state.clusterTimeMs) continue;',
    replace: 'if (lease === null) continue;',
    detector: { firstSeed: 3, simulator: { snapshots: 'never', minutes: 0.2 } },
  },
  {
    name: 'kv-moved-value-keeps-offset',
    effect:
      'A value that was moved to another block is read at its old position, so a key has the value of another key.',
    file: 'src/kv/rows/record-layout.ts',
    find: 'const { block, offset } = values.move(from, value); fields.setUint32(at + VALUE_START_OFFSET, offset, true);',
    replace: 'const { block } = values.move(from, value);',
    detector: { firstSeed: 2, simulator: { watches: 'never', minutes: 0.2 } },
  },
  {
    name: 'kv-historical-read-omits-deleted-keys',
    effect:
      'A historical scan only returns keys that still exist. Keys that were deleted since then are missing in backups and in later pages.',
    file: 'src/kv/records/historical-reads.ts',
    find: 'if (deleted.length === 0) return present;',
    replace: 'if (deleted.length >= 0) return present;',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-historical-read-one-revision-early',
    effect:
      'A read at a revision returns the state before it, so a write is missing in a read at its own revision.',
    file: 'src/kv/history/event-ring.ts',
    find: 'this.revision(number) > revision',
    replace: 'this.revision(number) >= revision',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-replaced-value-freed',
    effect:
      'A replaced value is freed at once, although the history still refers to it. When its block is deleted, a historical read crashes the node.',
    file: 'src/kv/records/record-table.ts',
    find: 'this.#rows.write(row, record, hash, event);',
    replace: 'this.#rows.releaseValue(row); this.#rows.write(row, record, hash, event);',
    detector: { simulator: { watches: 'never', minutes: 0.2 } },
  },
  {
    name: 'kv-restore-repeats-revisions',
    effect:
      'A restored cluster continues the revisions of the old one. A token or revision from after the backup is used again for another write.',
    file: 'src/server/recovery/restored-directories.ts',
    find: 'if (isClockPlausible) return ofTime;',
    replace: 'if (isClockPlausible) return old + 1;',
    detector: { test: 'test/unit/restore/backups/restoring.test.ts' },
  },
  {
    name: 'kv-restore-constant-jump',
    effect: 'Two restores of one backup issue the same revisions and tokens.',
    file: 'src/server/recovery/restored-directories.ts',
    find: 'if (isClockPlausible) return ofTime;',
    replace: 'if (isClockPlausible) return old + 1e12;',
    detector: { simulator: { load: 'light', kinds: ['restored-backup'] } },
  },
  {
    name: 'kv-restore-repeats-ids',
    effect:
      'A restored cluster generates the lease ids of the old one. A client renews or revokes the lease of another.',
    file: 'src/kv/entry/apply-progress.ts',
    find: 'let id = this.#origin.idOffset + (BigInt',
    replace: 'let id = (BigInt',
    detector: { simulator: { load: 'light', kinds: ['restored-backup'] } },
  },
  {
    name: 'kv-restore-accepts-old-token',
    effect: 'A token that was replaced after the backup is valid again in the restored cluster.',
    file: 'src/kv/fences/fence-operations.ts',
    find: 'return token > state.origin.revision ? token : null;',
    replace: 'return token;',
    detector: { simulator: { load: 'light', kinds: ['restored-backup'] } },
  },
  {
    name: 'kv-restore-ends-leases-at-once',
    effect:
      'A restored cluster gives a lock away while its holder in the old cluster still counts on its lease.',
    file: 'src/kv/leases/lease-table.ts',
    find: 'this.renew(id, clusterTimeMs + row.ttlMs);',
    replace: 'this.renew(id, clusterTimeMs);',
    detector: { simulator: { load: 'light', kinds: ['restored-backup'] } },
  },
  {
    name: 'kv-restore-renews-old-leases',
    effect:
      'A lease that had ended after the backup can be renewed in the restored cluster, and blocks its lock for ever.',
    file: 'src/kv/leases/lease-operations.ts',
    find: '!lease.isInherited ? lease',
    replace: 'true ? lease',
    detector: { test: 'test/unit/kv/new-cluster.test.ts' },
  },
  {
    name: 'kv-session-ignores-predecessors',
    effect:
      'A write is executed although an earlier write to its key was rejected. The retry of that write then undoes it.',
    file: 'src/kv/sessions/session-operations.ts',
    find: "return failureResponse(state, { code: 'OUT_OF_ORDER' });",
    replace: '',
    detector: {
      simulator: { load: 'light', kinds: ['write-order'] },
      invariant: 'writes that share a key take effect in call order',
    },
  },
  {
    name: 'kv-session-ignores-cancellations',
    effect: 'A write that has timed out or was aborted still takes effect after a later write.',
    file: 'src/kv/sessions/session-operations.ts',
    find: 'sessions.cancel(session.id, sequence - distance);',
    replace: 'void distance;',
    detector: {
      simulator: { load: 'light', kinds: ['write-order'] },
      invariant: 'a failed write never takes effect after a later one',
    },
  },
  {
    name: 'kv-session-acknowledged-by-others',
    effect:
      "A write of another principal in a session is rejected, but its acknowledgements count. The session's owner can no longer find out the results of its writes.",
    file: 'src/kv/sessions/session-operations.ts',
    find: 'const { session: id, sequence } = request; const { sessions } = state.tables;',
    replace: `const { session: id, sequence } = request;
  const { sessions } = state.tables;
  sessions.acknowledge(id, Math.min(request.acknowledgedThrough, sequence - 1));`,
    also: [
      {
        file: 'src/kv/sessions/session-operations.ts',
        find: `sessions.acknowledge(id, Math.min(request.acknowledgedThrough, sequence - 1));
  return session;`,
        replace: 'return session;',
      },
    ],
    detector: { test: 'test/unit/kv/session-owners.test.ts' },
  },
  {
    name: 'kv-session-principal-not-in-snapshot',
    effect:
      'Snapshots contain sessions without their principals. A restored node rejects a session that the other nodes accept.',
    file: 'src/kv/restore.ts',
    find: 'sessions.open(row);',
    replace: "sessions.open({ ...row, principal: 'node' });",
    detector: { test: 'test/unit/kv/principal-quotas.test.ts' },
  },
  {
    name: 'kv-session-forgets-rejections',
    effect: 'A session does not store rejections, so a late copy of a rejected request takes effect.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'if (isInSession) state.tables.sessions.storeResponse(session, request.sequence, response, bytes);',
    replace:
      "if (isInSession && response.type !== 'failure') state.tables.sessions.storeResponse(session, request.sequence, response, bytes);",
    detector: { simulator: { snapshots: 'never', minutes: 0.1 } },
  },
  {
    name: 'kv-session-open-to-others',
    effect:
      "Another client that knows a session's id can resolve its future writes as never applied, so all of them fail.",
    file: 'src/kv/sessions/session-operations.ts',
    find: 'if (isSameOwner(principal, owner)) return session;',
    replace: 'if (isSameOwner(principal, principal)) return session;',
    detector: { test: 'test/unit/kv/session-owners.test.ts' },
  },
  {
    name: 'kv-session-renewed-ends',
    effect: 'A session ends although it was renewed after the leader had found it expired.',
    file: 'src/kv/sessions/session-operations.ts',
    find: 'return session !== null && session.deadlineMs <= state.clusterTimeMs && sessions.close(id);',
    replace: 'return session !== null && sessions.close(id);',
    detector: { test: 'test/unit/kv/sessions.test.ts' },
  },
  {
    name: 'kv-session-response-not-in-digest',
    effect:
      'The digest does not include the responses in sessions. Two nodes that answer a repeated request differently seem equal.',
    file: 'src/kv/sessions/session-table.ts',
    find: 'this.#digest.addResponse(stored);',
    replace: '',
    detector: { simulator: { snapshots: 'never', minutes: 0.1 } },
  },
  {
    name: 'kv-session-resolve-leaves-no-mark',
    effect:
      'Resolving a request as never applied is not recorded, so a late copy of the request takes effect.',
    file: 'src/kv/sessions/session-operations.ts',
    find: 'sessions.cancel(id, sequence);',
    replace: '',
    detector: { test: 'test/unit/kv/sessions.test.ts' },
  },
  {
    name: 'kv-session-runs-acknowledged',
    effect: 'A copy of a request takes effect again if its response was just acknowledged.',
    file: 'src/kv/sessions/session-operations.ts',
    find: `applyAcknowledgement(state, request);
  if ('code' in session) return failureResponse(state, session);
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {`,
    replace: `applyAcknowledgement(state, request);
  if ('code' in session) return failureResponse(state, session);
  const { acknowledgedThrough } = session;
  if (sequence < acknowledgedThrough) {`,
    detector: { test: 'test/unit/kv/sessions.test.ts' },
  },
  {
    name: 'kv-stale-version-passes',
    effect:
      'A put with a condition on version n also succeeds at a later version. Two clients both succeed, and one update is lost.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'return current?.version === condition.version;',
    replace: 'return current !== null && current.version >= condition.version;',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-rolled-back-key-has-no-history',
    effect: "Rolling back a transaction that created a key deletes the key's earlier history.",
    file: 'src/kv/records/record-table.ts',
    find: 'if (previous !== 0) this.#history.addTombstone(previous);',
    replace: '',
    detector: { firstSeed: 4, simulator: { snapshots: 'never', minutes: 0.1 } },
  },
  {
    name: 'kv-sequential-keys-in-text-order',
    effect:
      'The numbers of sequential keys are not padded, so 1000 sorts before 999. A later client gets the lock first.',
    file: 'src/kv/operations/sequential-key.ts',
    find: 'const DIGITS = 16;',
    replace: '',
    also: [
      {
        file: 'src/kv/operations/sequential-key.ts',
        find: "const number = String(state.nextRevision).padStart(DIGITS, '0');",
        replace: 'const number = String(state.nextRevision);',
      },
    ],
    detector: { simulator: { minutes: 0.1, extras: 'never' } },
  },
  {
    name: 'kv-txn-deletes-what-it-put',
    effect:
      'A transaction can delete a key that it has put. One revision then has two events for the key, and reads and watches disagree.',
    file: 'src/kv/operations/txn.ts',
    find: 'return this.#ordered.keys(range, 1).length > 0;',
    replace: 'return this.#ordered.keys(range, 1).length > 1;',
    also: [
      {
        file: 'src/wire/operations/txn-check.ts',
        find: 'range.step !== step && isInRange(key, range)',
        replace: 'range.step < step && isInRange(key, range)',
      },
    ],
    detector: { test: 'test/unit/kv/txn.test.ts' },
  },
  {
    name: 'kv-txn-steps-have-revisions',
    effect: 'Each change of a transaction has a separate revision, so reads and watches see a part of it.',
    file: 'src/kv/entry/apply-progress.ts',
    find: 'if (this.#changed) return this.#revision;',
    replace: 'if (this.#changed && this.#revision < 0) return this.#revision;',
    detector: { simulator: { minutes: 0.1, snapshots: 'never' } },
  },
  {
    name: 'kv-limit-without-rollback',
    effect: 'A write that fails with RESULT_TOO_LARGE takes effect all the same.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'yield* state.rollBack(start);',
    replace: 'if (start.next < 0) yield* state.rollBack(start);',
    detector: { firstSeed: 6, simulator: { load: 'light' } },
  },
  {
    name: 'kv-limit-only-where-awaited',
    effect: 'Only the node that answers the client rejects a too large response. The others apply the write.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'if (tooLarge !== null && canBeUndone(response)) {',
    replace: 'if (tooLarge !== null && canBeUndone(response) && isAwaited(ordinal)) {',
    detector: { firstSeed: 6, simulator: { load: 'light' } },
  },
  {
    name: 'kv-shared-value-released-twice',
    effect: 'A value that a put has kept is freed while a record or the history still uses it.',
    file: 'src/kv/rows/value-blocks.ts',
    find: 'shared.owners -= 1;',
    replace: 'shared.owners -= 2;',
    detector: { firstSeed: 3, simulator: { load: 'light' } },
  },
  {
    name: 'kv-key-expires-early',
    effect: 'An expiry also deletes the keys that are due in the next 30 ms.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'records.expiring.dueKeys(state.clusterTimeMs, limit)',
    replace: 'records.expiring.dueKeys(state.clusterTimeMs + 30, limit)',
    detector: { test: 'test/unit/kv/expiry.test.ts' },
  },
  {
    name: 'kv-key-time-too-short',
    effect: 'A key gets only four fifths of its time to live.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'state.clusterTimeMs + ttlMs',
    replace: 'state.clusterTimeMs + Math.ceil(ttlMs * 0.8)',
    detector: { simulator: { minutes: 0.2, load: 'light', expiry: 'often', kinds: ['crash'] } },
  },
  {
    name: 'kv-key-keeps-old-deadline',
    effect: 'A key that is put again with a new time to live still expires at its old deadline.',
    file: 'src/kv/tables/key-deadlines.ts',
    find: 'if (fromMs !== undefined) this.#orders[clockOf(text, fromMs)].remove(deadlineText(fromMs) + text);',
    replace:
      'if (fromMs !== undefined && toMs === undefined) this.#orders[clockOf(text, fromMs)].remove(deadlineText(fromMs) + text);',
    detector: { simulator: { minutes: 0.2, load: 'light', expiry: 'often', kinds: ['crash'] } },
  },
  {
    name: 'kv-snapshot-forgets-key-deadline',
    effect: 'A key from the history of a snapshot never expires on the node that starts from it.',
    file: 'src/kv/state/captured-history.ts',
    find: 'key, value, lease, deadlineMs }',
    replace: 'key, value, lease }',
    detector: { firstSeed: 2, simulator: { minutes: 0.2, load: 'light', expiry: 'often', kinds: ['crash'] } },
  },
];
