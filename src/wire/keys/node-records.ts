/** Key prefixes of the records that the nodes themselves write to the store, about drills, failovers and backups. */
export const DRILLS_PREFIX = '~drill/';
export const FAILOVERS_PREFIX = '~failover/';
export const BACKUPS_PREFIX = '~backup/';
/** Upper bound for the number of records that nodes write themselves: 100 drills, 100 failovers and a backup. */
export const NODE_RECORDS_MAX = 256;
export const NODE_RECORDS: readonly string[] = [BACKUPS_PREFIX, DRILLS_PREFIX, FAILOVERS_PREFIX];
