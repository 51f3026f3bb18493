/**
 * Key prefixes of the records that nodes themselves write to the store. The records describe backups, failovers and
 * drills (leader failures that an operator triggers on purpose).
 */
export const DRILLS_PREFIX = '~drill/';
export const FAILOVERS_PREFIX = '~failover/';
export const BACKUPS_PREFIX = '~backup/';
export const NODE_RECORD_PREFIXES: readonly string[] = [BACKUPS_PREFIX, DRILLS_PREFIX, FAILOVERS_PREFIX];
