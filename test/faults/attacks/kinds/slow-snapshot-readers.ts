import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'quorate-kv';

import type { Attack } from '../attack.ts';

interface Size {
  readonly readers: number;
  readonly valuesMiB: number;
}

const MIB = 1024 * 1024;

export const attack: Attack<Size> = {
  title: 'snapshots that are downloaded very slowly',
  // More than the system's socket buffers hold.
  full: { readers: 100, valuesMiB: 64 },
  small: { readers: 4, valuesMiB: 24 },
  async run({ cluster, leader, size, localAddress, signal }) {
    const db = await connect(cluster.endpoints, { timeoutMs: 30_000 });
    for (let place = 0; place < size.valuesMiB; place += 1) await db.put(`large/${place}`, randomBytes(MIB));
    await db.close();
    const ask = async (from?: string) => {
      const [host = '', port] = leader.client.split(':');
      const headers = { 'quorate-request': '1' };
      const options = { host, port, path: '/v1/snapshot', headers, localAddress: from, signal, agent: false };
      const [response] = await once(request(options).end(), 'response');
      return response;
    };
    const slow = await Promise.all(Array.from({ length: size.readers }, () => ask(localAddress)));
    for (const response of slow) response.on('error', () => {});
    const backup = await ask();
    if (backup.statusCode !== 200) {
      throw new Error(`another client's backup was rejected with status ${backup.statusCode}`);
    }
    await once(backup.resume(), 'end');
    for (const response of slow) response.destroy();
  },
};
