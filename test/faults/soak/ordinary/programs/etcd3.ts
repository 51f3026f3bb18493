/** The npm package `etcd3` logs in with a password, writes, and reads its write from any node. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Etcd3 } from 'etcd3';

import { proxyOnLocalhost } from '../../../../support/etcd/localhost-proxy.ts';
import { check, done, Program, send } from './program.ts';

const KEY = 'etcd/etcd3';

const program = new Program();
const { nodes, login } = program.settings;
const hosts = await Promise.all(nodes.map((node) => proxyOnLocalhost(node.client)));
const client = new Etcd3({
  hosts: hosts.map((host) => `https://${host.client}`),
  credentials: { rootCertificate: readFileSync(path.join(login.tls, 'ca.crt')) },
  auth: { username: login.user ?? '', password: login.password ?? '' },
  defaultCallOptions: () => ({ deadline: Date.now() + 5_000 }),
});

await program.repeat(1_000, async () => {
  try {
    const { header } = await client.put(KEY).value(new Date().toISOString().repeat(40)).exec();
    const read = Number((await client.get(KEY).exec()).kvs[0]?.mod_revision);
    check(read >= Number(header.revision), `read revision ${read} after a put at ${header.revision}`);
    done('writes of etcd3');
  } catch (error) {
    send({ type: 'error', code: error instanceof Error ? error.constructor.name : 'unknown' });
  }
});
// `client.close()` leaves the connections of logins open.
process.exit();
