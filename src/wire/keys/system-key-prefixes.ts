/** The records that nodes themselves write to the store. */
export {
  BACKUPS_PREFIX,
  DRILLS_PREFIX,
  FAILOVERS_PREFIX,
  NODE_RECORD_PREFIXES,
} from '../../ops/node-records.ts';

/**
 * Upper bound for the number of records that nodes themselves write to the store: one for the last backup, up to 100
 * for failovers, and up to 100 for drills (deliberate leader failures).
 */
export const MAX_NODE_RECORDS = 256;
