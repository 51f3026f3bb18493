/** The actions of the `lease` commands. */
import { MAX_TIMER_MS } from '../../../base/clock.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { keyBytes } from '../../../client/arguments/keys.ts';
import { RENEWALS_PER_TTL } from '../../../client/engine/rules/timeouts-and-limits.ts';
import type { Db, LeaseState } from '../../../client/index.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { type CommandContext, notInShellError } from '../../arguments/context.ts';
import { bytesToPrintableText, toPrintableText } from '../../terminal/bytes-to-text.ts';
import { filterByPrincipal, removeInBatches } from '../../terminal/filter-and-remove.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';
import { throwIfHungUp } from '../../terminal/stop-signals.ts';

/**
 * Delay before retrying a failed renewal. It is short because the failed call has usually already waited for
 * its whole timeout.
 */
const RETRY_DELAY_MS = 100;

export async function grantLease(
  db: Db,
  out: Output,
  { ttlMs, id }: { readonly ttlMs: number; readonly id: bigint | undefined },
): Promise<void> {
  const { id: lease } = await db.leases.grant({ ttlMs, id });
  const json = { lease: lease.toString(), ttlMs };
  await out.printOne({
    json,
    raw: lease.toString(),
    cells: [`lease ${lease} granted with TTL ${ttlMs} ms`],
  });
}

/** Renews the lease once, prints the result, and returns the lease's TTL in milliseconds. */
export async function renewLease(db: Db, out: Output, id: bigint): Promise<number> {
  const ttlMs = await db.leases.renew(id);
  await out.printOne({
    json: { lease: id.toString(), ttlMs },
    raw: String(ttlMs),
    cells: [`renewed for ${ttlMs} ms`],
  });
  return ttlMs;
}

/**
 * Renews the lease until the user interrupts or the cluster reports that the lease is gone. Unlike the SDK's
 * `Lease`, this function keeps retrying after the TTL has elapsed. The lease may still exist then, because
 * leases do not expire while the cluster is unavailable.
 */
export async function keepAlive(
  { db, out, interrupt, printNotice }: CommandContext,
  id: bigint,
): Promise<void> {
  if (interrupt === null) {
    throw notInShellError(
      'use lease keep-alive ID --once, or run quorate lease keep-alive in another terminal',
    );
  }
  try {
    for (;;) {
      const ttlMs = await renewLease(db, out, id).catch((error: unknown) => {
        // `clusterId` is null until a node has responded. In that case the address is probably wrong, so do
        // not retry.
        const isTransient = QuorateError.is(error) && error.retryable && db.status().clusterId !== null;
        if (!isTransient || interrupt.aborted) throw error;
        printNotice(`renewal failed, retrying: ${error.message}`);
        return RETRY_DELAY_MS * RENEWALS_PER_TTL;
      });
      await sleep(systemClock, Math.min(ttlMs / RENEWALS_PER_TTL, MAX_TIMER_MS), interrupt);
    }
  } catch (error) {
    if (!interrupt.aborted) throw error;
    throwIfHungUp();
  }
}

export async function revokeLease(db: Db, out: Output, id: bigint): Promise<void> {
  const deleted = await db.leases.revoke(id);
  const sentence = `revoked; deleted ${deleted} ${deleted === 1 ? 'key' : 'keys'}`;
  await out.printSummary({
    json: { lease: id.toString(), deleted },
    raw: String(deleted),
    cells: [sentence],
  });
}

export async function revokeLeasesByPrincipal(db: Db, out: Output, principal: string): Promise<void> {
  using task = out.progress.start({ label: 'revoking', unit: 'leases' });
  const revoked = await removeInBatches(
    filterByPrincipal(db.leases.list(), principal),
    async ({ id }) => {
      // A lease may have expired since it was listed. Ignore LEASE_NOT_FOUND, and do not count such a lease as
      // revoked.
      return await db.leases.revoke(id).then(
        () => true,
        (error: unknown) => {
          if (QuorateError.is(error) && error.code === 'LEASE_NOT_FOUND') return false;
          throw error;
        },
      );
    },
    task,
  );
  await out.printSummary({
    json: { revoked },
    raw: String(revoked),
    cells: [`revoked ${revoked} ${revoked === 1 ? 'lease' : 'leases'}`],
  });
}

export async function printLeaseLimit(db: Db, out: Output): Promise<void> {
  const json = await db.leases.limit();
  const cells = [`lease limit: ${json.maxLeases} (${json.leaseCount} in use)`];
  await out.printOne({ json, raw: String(json.maxLeases), cells });
}

const COLUMNS = ['LEASE', 'PRINCIPAL', 'TTL', 'REMAINING', 'KEYS'];

export async function listLeases(db: Db, out: Output, principal: string | undefined): Promise<void> {
  await out.printMany(COLUMNS, toLeaseRows(filterByPrincipal(db.leases.list(), principal)));
}

async function* toLeaseRows(leases: AsyncIterable<LeaseState>): AsyncGenerator<OutputRow> {
  for await (const lease of leases) yield toLeaseRow(lease);
}

export async function printLease(db: Db, out: Output, id: bigint): Promise<void> {
  const lease = await db.leases.get(id);
  if (lease === undefined) throw new QuorateError('LEASE_NOT_FOUND', `lease ${id} does not exist`);
  const { json, raw, cells } = toLeaseRow(lease);
  const keys = lease.keys.map((key) => keyBytes(key, undefined));
  await out.printOne(
    {
      json: { ...json, keys: keys.map(bytesToJson) },
      raw,
      cells: [...cells, keys.map(bytesToPrintableText).join(' ')],
    },
    [...COLUMNS, 'KEY NAMES'],
  );
}

function toLeaseRow({
  id,
  principal,
  ttlMs,
  remainingMs,
  keyCount,
}: LeaseState): OutputRow & { readonly json: object } {
  return {
    json: { lease: id.toString(), principal, ttlMs, remainingMs, keyCount },
    raw: id.toString(),
    cells: [id.toString(), toPrintableText(principal), `${ttlMs} ms`, `${remainingMs} ms`, String(keyCount)],
  };
}
