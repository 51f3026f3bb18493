import { connect } from 'quorate-kv';

import type { Attack } from '../attack.ts';
import { writeAll } from '../many-writes.ts';

interface Size {
  readonly sessions: number;
  readonly lingerMs: number;
}

/** The longest that a session may live without being renewed. */
const TTL_MS = 600_000;
/** Half of the table is for a principal that is alone. */
const MIN_OPENED = 4_000;

export const attack: Attack<Size> = {
  title: 'one principal that opens 10,000 sessions',
  full: { sessions: 20_000, lingerMs: 10_000 },
  small: { sessions: 10_500, lingerMs: 1_000 },
  isHonest: true,
  async run({ size, ...target }) {
    await writeAll(
      target,
      Array.from({ length: size.sessions }, () => ({ type: 'sessionOpen', ttlMs: TTL_MS })),
      size.lingerMs,
    );
    // A client that comes now has a session too, where the table is not full.
    const honest = await connect(target.cluster.endpoints, { timeoutMs: 30_000 });
    await honest.put('honest/late', '');
    let own = 0;
    let others = 0;
    for await (const { principal } of honest.sessions.list()) {
      if (principal === `address:${target.localAddress}`) own += 1;
      else others += 1;
    }
    await honest.close();
    if (own < MIN_OPENED || others === 0) {
      throw new Error(`the attacker has ${own} sessions, and others have ${others}`);
    }
  },
};
