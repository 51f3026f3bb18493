import { connect } from 'quorate-kv';

import type { Attack } from '../attack.ts';
import { writeAll } from '../many-writes.ts';

interface Size {
  readonly leases: number;
  readonly lingerMs: number;
}

const TTL_MS = 2 ** 40;

export const attack: Attack<Size> = {
  title: 'one principal that grants 100,000 leases',
  full: { leases: 200_000, lingerMs: 5_000 },
  async run({ size, ...target }) {
    await writeAll(
      target,
      Array.from({ length: size.leases }, () => ({ type: 'leaseGrant', id: 0n, ttlMs: TTL_MS })),
      size.lingerMs,
    );
    const honest = await connect(target.cluster.endpoints, { timeoutMs: 30_000 });
    // Rejects where no lease is left for another principal.
    const lock = await honest.lock('honest');
    await lock.release();
    await honest.close();
  },
};
