/** The actions of the `lease` commands. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Db, LeaseState } from '../../client/index.ts';
import { keyBytes } from '../../client/arguments/keys.ts';
import { RENEWALS_PER_TTL } from '../../client/engine/rules/timing.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { cellOf, jsonOf } from '../terminal/bytes-text.ts';
import { endAll, ofCaller } from '../terminal/callers-rows.ts';
import type { Output, Shown } from '../terminal/output.ts';
import type { KeySession } from '../command/session.ts';

/** The longest delay that `setTimeout` accepts. A lease's renewal interval can be longer, so it is capped at this. */
const PAUSE_MS_MAX = 2 ** 31 - 1;
/**
 * Delay before retrying a failed renewal. It is short because the failed call has usually already waited for its whole
 * timeout.
 */
const AGAIN_MS = 100;

export async function grant(
  db: Db,
  out: Output,
  { ttlMs, id }: { readonly ttlMs: number; readonly id: bigint | undefined },
): Promise<void> {
  const { id: lease } = await db.leases.grant({ ttlMs, id });
  const json = { lease: lease.toString(), ttlMs };
  await out.one({
    json,
    raw: lease.toString(),
    cells: [`lease ${lease}, ends after ${ttlMs} ms without renewal`],
  });
}

/** Renews the lease once, prints the result, and returns the lease's time to live in milliseconds. */
export async function renew(db: Db, out: Output, id: bigint): Promise<number> {
  const ttlMs = await db.leases.renew(id);
  await out.one({
    json: { lease: id.toString(), ttlMs },
    raw: String(ttlMs),
    cells: [`renewed for ${ttlMs} ms`],
  });
  return ttlMs;
}

/**
 * Renews the lease until the user interrupts or the cluster reports that the lease is gone. Unlike the SDK's `Lease`,
 * this function keeps retrying after the time to live has passed. The lease may still exist then, because leases do not
 * expire while the cluster is unavailable.
 */
export async function keepAlive({ db, out, interrupt, say }: KeySession, id: bigint): Promise<void> {
  if (interrupt === null) throw endless();
  try {
    for (;;) {
      const ttlMs = await renew(db, out, id).catch((error: unknown) => {
        // `clusterId` is null until a node has answered. In that case the address is probably wrong, so do not retry.
        const passes = QuorateError.is(error) && error.retryable && db.status().clusterId !== null;
        if (!passes || interrupt.aborted) throw error;
        say(`not renewed yet, trying again: ${error.message}`);
        return AGAIN_MS * RENEWALS_PER_TTL;
      });
      await pause(Math.min(ttlMs / RENEWALS_PER_TTL, PAUSE_MS_MAX), undefined, { signal: interrupt });
    }
  } catch (error) {
    if (!interrupt.aborted) throw error;
  }
}

function endless(): QuorateError {
  return new QuorateError(
    'INVALID_ARGUMENT',
    'this command does not end by itself, and the shell of the demo cannot interrupt it',
    {
      details: {
        hint: 'lease keep-alive ID --once renews it once; to keep it, run quorate lease keep-alive in another terminal',
      },
    },
  );
}

export async function revoke(db: Db, out: Output, id: bigint): Promise<void> {
  const deleted = await db.leases.revoke(id);
  const sentence = `revoked; deleted ${deleted} ${deleted === 1 ? 'key' : 'keys'}`;
  await out.one({ json: { lease: id.toString(), deleted }, raw: String(deleted), cells: [sentence] });
}

export async function revokeAllOf(db: Db, out: Output, caller: string): Promise<void> {
  const revoked = await endAll(ofCaller(db.leases.list(), caller), async ({ id }) => {
    // A lease may have expired since it was listed. Ignore LEASE_NOT_FOUND, and do not count such a lease as revoked.
    return await db.leases.revoke(id).then(
      () => true,
      (error: unknown) => {
        if (QuorateError.is(error) && error.code === 'LEASE_NOT_FOUND') return false;
        throw error;
      },
    );
  });
  await out.one({ json: { revoked }, raw: String(revoked), cells: [`revoked ${revoked} leases`] });
}

const COLUMNS = ['LEASE', 'CALLER', 'LIVES', 'LEFT', 'KEYS'];

export async function list(db: Db, out: Output, caller: string | undefined): Promise<void> {
  await out.many(COLUMNS, shown(ofCaller(db.leases.list(), caller)));
}

async function* shown(leases: AsyncIterable<LeaseState>): AsyncGenerator<Shown> {
  for await (const lease of leases) yield formsOf(lease);
}

export async function show(db: Db, out: Output, id: bigint): Promise<void> {
  const lease = await db.leases.get(id);
  if (lease === undefined) throw new QuorateError('LEASE_NOT_FOUND', `lease ${id} does not exist`);
  const { json, raw, cells } = formsOf(lease);
  const keys = lease.keys.map((key) => keyBytes(key, undefined));
  await out.one(
    { json: { ...json, keys: keys.map(jsonOf) }, raw, cells: [...cells, keys.map(cellOf).join(' ')] },
    [...COLUMNS, 'WHICH'],
  );
}

function formsOf({
  id,
  caller,
  ttlMs,
  remainingMs,
  keyCount,
}: LeaseState): Shown & { readonly json: object } {
  return {
    json: { lease: id.toString(), caller, ttlMs, remainingMs, keyCount },
    raw: id.toString(),
    cells: [id.toString(), cellOf(Buffer.from(caller)), `${ttlMs} ms`, `${remainingMs} ms`, String(keyCount)],
  };
}
