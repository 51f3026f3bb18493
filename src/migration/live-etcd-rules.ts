/** Reads the users and roles of a running etcd. Only its snapshot has the hashes of their passwords. */
import { randomUUID } from 'node:crypto';
import { unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { open } from '../base/open-file.ts';
import { EtcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import { AuthStatusResponse, RolesResponse, UserListResponse } from '../etcd/schema/auth.ts';
import { EmptyMessage, SnapshotResponse } from '../etcd/schema/cluster.ts';
import { QuorateError } from '../wire/errors.ts';
import { BoltFile } from './bolt-file.ts';
import type { EtcdClient } from './etcd-client.ts';
import { type EtcdRules, NO_ETCD_RULES, SKIP_USERS_HINT } from './etcd-rules.ts';
import { EtcdSnapshot } from './etcd-snapshot.ts';
import type { MigrationReporter } from './reporter.ts';

const USERS = ['Auth/UserList', EmptyMessage, UserListResponse] as const;
const ROLES = ['Auth/RoleList', EmptyMessage, RolesResponse] as const;
const STATUS = ['Auth/AuthStatus', EmptyMessage, AuthStatusResponse] as const;
const SNAPSHOT = ['Maintenance/Snapshot', EmptyMessage, SnapshotResponse] as const;

/** What tells whether the rules have changed. */
interface RulesVersion {
  readonly text: string;
  /**
   * False for etcd 3.4, which has no revision of its rules. Then `text` has only the names of users and
   * roles.
   */
  readonly isComplete: boolean;
}

const NO_RULES_VERSION: RulesVersion = { text: '', isComplete: true };

export class LiveEtcdRules {
  readonly #client: EtcdClient;
  readonly #reporter: MigrationReporter;
  #known = { version: NO_RULES_VERSION, rules: NO_ETCD_RULES };

  constructor(client: EtcdClient, reporter: MigrationReporter) {
    this.#client = client;
    this.#reporter = reporter;
  }

  /**
   * Returns the present rules. Fetches a snapshot unless etcd has no rules, or shows that they have not
   * changed.
   */
  async read(): Promise<EtcdRules> {
    const version = await this.#version();
    if (version === NO_RULES_VERSION) {
      this.#known = { version, rules: NO_ETCD_RULES };
    } else if (!version.isComplete || version.text !== this.#known.version.text) {
      this.#known = { version, rules: await this.#client.retry(() => this.#readFromSnapshot()) };
    }
    return this.#known.rules;
  }

  /** Whether a change since the last `read` can be seen without a snapshot. */
  async showsChange(): Promise<boolean> {
    return (await this.#version()).text !== this.#known.version.text;
  }

  async #version(): Promise<RulesVersion> {
    const { users } = await this.#client.call(USERS, {});
    const { roles } = await this.#client.call(ROLES, {});
    if (users.length + roles.length === 0) return NO_RULES_VERSION;
    const status = await this.#status();
    return { text: JSON.stringify([users, roles, status]), isComplete: status !== null };
  }

  /** Returns null for etcd 3.4, which lacks this method. */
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
        const label = 'reading users from an etcd snapshot';
        this.#reporter.progress(`${label}: ${Math.round(bytes / 1e6)} MB`, {
          label,
          unit: 'bytes',
          done: bytes,
        });
      }
      return new EtcdSnapshot(new BoltFile(file.fd, 'the downloaded snapshot')).rules;
    } catch (cause) {
      if (cause instanceof EtcdError || !Error.isError(cause)) throw cause;
      const hint = `TMPDIR must have enough space for a snapshot; ${SKIP_USERS_HINT}`;
      const message = `failed to read etcd users: ${cause.message}`;
      throw new QuorateError('IMPORT_REJECTED', message, { cause, details: { hint } });
    }
  }
}
