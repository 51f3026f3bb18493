/** Reads the users and roles of a running etcd. Only its snapshot has the hashes of their passwords. */
import { randomUUID } from 'node:crypto';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EtcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import { AuthStatusResponse, RolesResponse, UserListResponse } from '../etcd/schema/auth.ts';
import { EmptyMessage, SnapshotResponse } from '../etcd/schema/cluster.ts';
import { QuorateError } from '../wire/errors.ts';
import { isError } from '../wire/thrown.ts';
import { BoltFile } from './bolt-file.ts';
import type { EtcdClient } from './etcd-client.ts';
import { type EtcdRules, NO_ETCD_RULES, SKIP_USERS_HINT } from './etcd-rules.ts';
import { EtcdSnapshot } from './etcd-snapshot.ts';
import type { Reporter } from './reporter.ts';

const USERS = ['Auth/UserList', EmptyMessage, UserListResponse] as const;
const ROLES = ['Auth/RoleList', EmptyMessage, RolesResponse] as const;
const STATUS = ['Auth/AuthStatus', EmptyMessage, AuthStatusResponse] as const;
const SNAPSHOT = ['Maintenance/Snapshot', EmptyMessage, SnapshotResponse] as const;

export class RunningRules {
  readonly #client: EtcdClient;
  readonly #reporter: Reporter;
  #known = { version: '', rules: NO_ETCD_RULES };

  constructor(client: EtcdClient, reporter: Reporter) {
    this.#client = client;
    this.#reporter = reporter;
  }

  /** Fetches a snapshot only if etcd has users or roles, and they have changed since the last call. */
  async read(): Promise<EtcdRules> {
    const { users } = await this.#client.call(USERS, {});
    const { roles } = await this.#client.call(ROLES, {});
    if (users.length + roles.length === 0) return NO_ETCD_RULES;
    const version = JSON.stringify([users, roles, await this.#status()]);
    if (version !== this.#known.version)
      this.#known = { version, rules: await this.#client.retry(() => this.#readFromSnapshot()) };
    return this.#known.rules;
  }

  /** etcd 3.4 lacks this method, so there only a change of the names is noticed. */
  async #status(): Promise<unknown> {
    try {
      const { enabled, authRevision } = await this.#client.call(STATUS, {});
      return [enabled, authRevision];
    } catch (error) {
      if (error instanceof EtcdError && error.code === GRPC.UNIMPLEMENTED) return null;
      throw error;
    }
  }

  async #readFromSnapshot(): Promise<EtcdRules> {
    const name = path.join(tmpdir(), `quorate-import-${randomUUID()}`);
    try {
      await using file = await open(name, 'wx+', 0o600);
      // The file holds all keys, and must not outlive the process.
      await unlink(name);
      let bytes = 0;
      for await (const { blob } of this.#client.stream(SNAPSHOT, {})) {
        await file.appendFile(blob);
        bytes += blob.length;
        this.#reporter.progress(`reading the users from a snapshot of etcd: ${Math.round(bytes / 1e6)} MB`);
      }
      return new EtcdSnapshot(new BoltFile(file.fd, 'what the source has sent')).rules;
    } catch (cause) {
      if (cause instanceof EtcdError || !isError(cause)) throw cause;
      const hint = `a snapshot must fit into the folder TMPDIR; ${SKIP_USERS_HINT}`;
      const message = `the users cannot be read: ${cause.message}`;
      throw new QuorateError('IMPORT_REJECTED', message, { cause, details: { hint } });
    }
  }
}
