/** Advice for operators who restore a backup on every host, as etcd requires. */
export const RESTORE_ONCE_HINT =
  'unlike with etcd, restore once for the whole cluster, with --dir DIR and all members in --peers, then copy DIR/ID to each host';

export const REPEATED_RESTORE_HINT =
  'If quorate snapshot restore was run on each host, each run created a different cluster: ' +
  "keep the output of one run (the leader's, if any), copy its directories to new paths on the other hosts, and restart those nodes on them";
