import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { connect as connectToCluster } from 'quorate-kv';

import { withPrefix } from '../../../support/etcd/grpc-frames.ts';
import type { Attack } from '../attack.ts';

interface Size {
  readonly keys: number;
  readonly rounds: number;
}

const KEYS_PER_TXN = 100;
const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** The keys from `k` to `l`. */
const RANGE = '0a016b 12016c';
const GRPC_REQUESTS: readonly (readonly [method: string, message: Buffer])[] = [
  // 700,000 empty compares.
  ['KV/Txn', hex('0a00'.repeat(700_000))],
  // A watch with 40,000 filters, each in a list of its own.
  ['Watch/Watch', hex(`0a c0a907 ${'2a0101'.repeat(40_000)}`)],
  ['KV/Range', hex(RANGE)],
  // The same keys, in descending order of their values.
  ['KV/Range', hex(`${RANGE} 2802 3004`)],
];
const JSON_REQUESTS: readonly (readonly [path: string, body: string])[] = [
  ['/v3/kv/txn', `{"compare":[${'{},'.repeat(600_000)}{}]}`],
  ['/v3/kv/range', '{"key":"aw==","range_end":"bA=="}'],
];

export const attack: Attack<Size> = {
  title: 'requests of etcd clients with very many fields, and ranges of very many keys',
  full: { keys: 300_000, rounds: 3 },
  small: { keys: 50_000, rounds: 1 },
  async run({ cluster, leader, size, localAddress }) {
    const db = await connectToCluster(cluster.endpoints, { timeoutMs: 30_000 });
    for (let first = 0; first < size.keys; first += KEYS_PER_TXN) {
      const puts = Array.from({ length: KEYS_PER_TXN }, (_, at) => ({
        put: `k${first + at}`,
        value: String(Math.sin(first + at)),
      }));
      await db.txn({ do: puts });
    }
    await db.close();
    const [host = '', port] = leader.client.split(':');
    const target = { host, port: Number(port), localAddress };
    const session = connect(`http://${leader.client}`, { createConnection: () => connectTcp(target) });
    for (let round = 0; round < size.rounds; round += 1) {
      for (const [method, message] of GRPC_REQUESTS) {
        const stream = session.request({ ':method': 'POST', ':path': `/etcdserverpb.${method}` });
        await once(stream.end(withPrefix(message)), 'response');
        // The response to a watch has no end.
        if (method.startsWith('Watch')) stream.close();
        else await once(stream.resume(), 'end');
      }
      for (const [path, body] of JSON_REQUESTS) {
        const [response] = await once(httpRequest({ ...target, method: 'POST', path }).end(body), 'response');
        await once(response.resume(), 'end');
      }
    }
    session.destroy();
  },
};
