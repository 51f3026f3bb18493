/** Holds the new expiry of each login token that a node has renewed, and executes `loginRenew`. */
import type { HandlerResult, OperationOf } from '../../ops/index.ts';
import type { TableRows } from '../contract/state-row.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashLogin } from '../digest/state-hash.ts';

/**
 * A user gets a further row only while it has fewer rows than are free. The limit must be the same on every
 * node.
 */
export const MAX_LOGINS = 100_000;

type LoginRow = TableRows['logins'];

export class LoginTable {
  readonly digest = new SetDigest();
  /** In the order of their last renewal. */
  readonly #rows = new Map<bigint, LoginRow>();
  readonly #countsByUser = new Map<bigint, number>();
  readonly #meter: WorkMeter;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  expiryOf(id: bigint): number | null {
    return this.#rows.get(id)?.expiresAtMs ?? null;
  }

  renew({ userId, ids, expiresAtMs, ttlMs }: OperationOf<'loginRenew'>, clusterTimeMs: number): void {
    this.#removeExpired(2 * ids.length, clusterTimeMs);
    for (const id of ids) {
      const known = this.#rows.get(id);
      if (known !== undefined) this.#remove(known);
      else if (this.#countOf(userId) >= MAX_LOGINS - this.#rows.size) continue;
      // A node with a slow clock, or a delayed write, must not shorten the life of a token.
      this.add({
        type: 'login',
        id,
        userId,
        expiresAtMs: Math.max(expiresAtMs, known?.expiresAtMs ?? 0),
        deadlineMs: Math.max(clusterTimeMs + ttlMs, known?.deadlineMs ?? 0),
      });
    }
  }

  add(row: LoginRow): void {
    this.#meter.charge(COST_US.login);
    this.#rows.set(row.id, row);
    this.#countsByUser.set(row.userId, this.#countOf(row.userId) + 1);
    this.digest.add(hashLogin(row));
  }

  rows(): readonly LoginRow[] {
    return [...this.#rows.values()];
  }

  #countOf(userId: bigint): number {
    return this.#countsByUser.get(userId) ?? 0;
  }

  #removeExpired(maxRows: number, clusterTimeMs: number): void {
    const minSize = this.#rows.size - maxRows;
    for (const row of this.#rows.values()) {
      if (row.deadlineMs > clusterTimeMs || this.#rows.size === minSize) return;
      this.#remove(row);
    }
  }

  #remove(row: LoginRow): void {
    this.#meter.charge(COST_US.login);
    this.#rows.delete(row.id);
    const count = this.#countOf(row.userId) - 1;
    if (count === 0) this.#countsByUser.delete(row.userId);
    else this.#countsByUser.set(row.userId, count);
    this.digest.subtract(hashLogin(row));
  }
}

export function executeLoginRenew(
  {
    tables,
    revision,
    clusterTimeMs,
  }: {
    readonly tables: { readonly logins: LoginTable };
    readonly revision: number;
    readonly clusterTimeMs: number;
  },
  operation: OperationOf<'loginRenew'>,
): HandlerResult<'loginRenew'> {
  tables.logins.renew(operation, clusterTimeMs);
  return { type: 'loginRenew', revision };
}
