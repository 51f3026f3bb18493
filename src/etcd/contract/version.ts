/**
 * The etcd version that the adapter reports. Clients use it to choose URL paths and features. kubeadm rejects
 * an old version, and so does etcd's Go client with `RejectOldCluster`: client 3.7 requires 3.6. It must
 * have no suffix such as `-quorate`, because Patroni (an etcd client) parses each part as a number.
 */
export const ETCD_VERSION = { etcdserver: '3.6.14', etcdcluster: '3.6.0' } as const;
