import { connect } from 'quorate-kv';

import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { Attack } from '../attack.ts';
import { writeAll } from '../many-writes.ts';

interface Size {
  readonly writes: number;
  readonly entries: number;
  readonly lingerMs: number;
}

/** A log entry may open several sessions. */
const SESSIONS_OF_ENTRY = 2;

export const attack: Attack<Size> = {
  title: 'guessed session ids of other clients, to forge the responses to their next writes',
  full: { writes: 50, entries: 500, lingerMs: 2_000 },
  small: { writes: 5, entries: 100, lingerMs: 500 },
  isHonest: true,
  async run({ size, ...target }) {
    const honest = await connect(target.cluster.endpoints, { timeoutMs: 30_000 });
    await honest.put('honest/guessed', '');
    const last = await lastIndex(target.leader.client);
    const resolutions: Operation[] = [];
    for (let index = last; index > Math.max(0, last - size.entries); index -= 1) {
      for (let place = 0; place < SESSIONS_OF_ENTRY; place += 1) {
        const session = BigInt(index) * 2n ** 20n + BigInt(place);
        for (let sequence = 2; sequence < 2 + size.writes; sequence += 1) {
          resolutions.push({ type: 'resolve', session, sequence });
        }
      }
    }
    await writeAll(target, resolutions, size.lingerMs);
    for (let count = 0; count < size.writes; count += 1) await honest.put('honest/guessed', String(count));
    await honest.close();
  },
};

/** Returns the commit index of the node at `client`. */
async function lastIndex(client: string): Promise<number> {
  const response = await fetch(`http://${client}/v1/status`);
  return Object(await response.json()).commitIndex;
}
