/**
 * The etcd version that the adapter reports. Clients use it to choose URL paths and features: for example, Kubernetes
 * requests watch progress only from version 3.5.13 on. The version must have no suffix such as `-quorate`, because
 * Patroni (an etcd client) parses each part as a number.
 */
export const ETCD_VERSION = { etcdserver: '3.5.13', etcdcluster: '3.5.0' } as const;
