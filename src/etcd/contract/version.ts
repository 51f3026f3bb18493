/**
 * The etcd version that the adapter reports: the newest with which the comparisons in test/etcd have run.
 * Clients use it to choose URL paths and features, and kubeadm rejects a version that is too old. It must
 * have no suffix such as `-quorate`, because Patroni (an etcd client) parses each part as a number.
 */
export const ETCD_VERSION = { etcdserver: '3.5.30', etcdcluster: '3.5.0' } as const;
