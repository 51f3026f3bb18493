/**
 * Key prefixes of the records that nodes themselves write to the store. The records describe backups, failovers and
 * drills (leader failures that an operator triggers on purpose).
 */
export const DRILLS_PREFIX = '~drill/';
export const FAILOVERS_PREFIX = '~failover/';
export const BACKUPS_PREFIX = '~backup/';
/**
 * Upper bound for the number of records that nodes themselves write to the store: one for the last backup, up to 100
 * for failovers, and up to 100 for drills (deliberate leader failures).
 */
export const MAX_NODE_RECORDS = 256;
export const NODE_RECORD_PREFIXES: readonly string[] = [BACKUPS_PREFIX, DRILLS_PREFIX, FAILOVERS_PREFIX];
