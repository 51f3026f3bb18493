/**
 * Records when a client last fetched a backup. The record is a key in the replicated store, so all nodes know it and it
 * survives restarts:
 *
 *   ~backup/2026-12-22T10:36:46.123Z
 */
import type { KeyRange, TxnOperation, TxnStep } from '../../kv/contract/operation-and-query-types.ts';
import { BACKUPS_PREFIX } from '../../wire/keys/system-key-prefixes.ts';
import { datedRecordsQuery, datedKey } from '../events/dated-records.ts';

/**
 * Returns a transaction that records a backup at `date` (milliseconds since 1970) and deletes all other such records.
 */
export function buildBackupTimeTxn(date: number): TxnOperation {
  const key = Buffer.from(datedKey(BACKUPS_PREFIX, date));
  const { start, end } = datedRecordsQuery(BACKUPS_PREFIX).range;
  const plain = { conditions: [], returnPrevious: false };
  const without = (target: KeyRange): TxnStep => ({ type: 'delete', target, ...plain });
  // Delete the other backup records as two ranges, before and after the new key, because a transaction cannot write a
  // key twice. Records with a later date are deleted too: they were written with a wrong clock.
  const others = [
    { start, end: key },
    { start: Buffer.concat([key, Buffer.of(0)]), end },
  ];
  const put: TxnStep = { type: 'put', key, value: Buffer.alloc(0), ...plain };
  return { type: 'txn', when: [], do: [...others.map(without), put], otherwise: [] };
}
