import { connect } from 'quorate-kv';

import type { Attack } from '../attack.ts';
import { writeAll } from '../many-writes.ts';

interface Size {
  readonly lingerMs: number;
}

export const attack: Attack<Size> = {
  title: 'one principal that fences all one-byte prefixes',
  full: { lingerMs: 10_000 },
  small: { lingerMs: 3_000 },
  async run({ size, ...target }) {
    const operations = Array.from({ length: 256 }, (_, byte) => {
      // The prefix of the candidates must not start with the fenced prefix.
      const waitQueue = Buffer.from(byte === 0x78 ? 'y#' : 'x#');
      return { type: 'fenceSet', prefix: Uint8Array.of(byte), waitQueue } as const;
    });
    await writeAll(target, operations, size.lingerMs);
    const honest = await connect(target.cluster.endpoints, { timeoutMs: 30_000 });
    await honest.put('honest/late', '');
    await honest.close();
  },
};
