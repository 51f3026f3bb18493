# For all three servers. Patroni gets what differs (names, addresses, passwords, directories) from the environment.
scope: demo

bootstrap:
  dcs:
    # A dead primary is replaced when its lease expires. 20 is the minimum of Patroni.
    ttl: 20
    loop_wait: 2
    retry_timeout: 5
    # Each commit waits for a standby, and only such a standby becomes the primary.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      # A former primary returns without a new copy of all data.
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - locale: C
    - data-checksums
    # Only while the files are created, which would take long on a busy disk.
    - no-sync

postgresql:
  basebackup:
    - checkpoint: fast
    - no-sync
  parameters:
    shared_buffers: 16MB
    max_wal_size: 128MB
    unix_socket_directories: ""
    # The other standby soon follows the new primary, whose commits wait for it.
    wal_retrieve_retry_interval: 200ms
  pg_hba:
    - host all all 127.0.0.0/8 scram-sha-256
    - host replication all 127.0.0.0/8 scram-sha-256

watchdog:
  mode: "off"
