/** Certificates for tests, made as `quorate certs` makes them. */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { pemOf } from '../../src/cli/certs/authority.ts';
import { issue } from '../../src/cli/certs/certificate.ts';
import type { Owned, Subject } from '../../src/cli/certs/certificate.ts';
import type { Keys } from '../../src/transport/sockets/keys.ts';
import { TLS_FILES } from '../../src/wire/defaults.ts';
import type { ForeignAuthority } from './foreign-authorities.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

/** A CA and the certificates that it signs. Certificates of nodes are valid for `hosts`. */
export class TestAuthority {
  readonly #hosts: readonly string[];
  readonly #own: Owned;

  constructor(hosts: readonly string[] = ['127.0.0.1', 'localhost'], livesMs = 90 * DAY_MS) {
    this.#hosts = hosts;
    const now = Date.now();
    this.#own = issue({ name: 'test CA', use: 'authority', hosts: [], endsAt: now + livesMs }, now);
  }

  /** The CA's certificate and key, to be stored in the folder of `quorate certs`. */
  get authority(): ForeignAuthority {
    return { cert: this.#own.certificate.toString(), key: pemOf(this.#own.key) };
  }

  /** Returns a certificate that is valid for 40 days and was issued `agoDays` ago. */
  keys(name: string, use: Subject['use'] = 'node', agoDays = 0): Keys {
    const madeAt = Date.now() - agoDays * DAY_MS;
    const { certificate, key } = issue(
      { name, use, hosts: this.#hosts, endsAt: madeAt + 40 * DAY_MS },
      madeAt,
      this.#own,
    );
    return {
      ca: this.#own.certificate.toString(),
      cert: certificate.toString(),
      key: pemOf(key),
    };
  }
}

/** Writes the files that a node or a client expects in its TLS folder. */
export async function writeKeys(folder: string, { ca, cert, key }: Keys): Promise<string> {
  await mkdir(folder, { recursive: true });
  await writeFile(path.join(folder, TLS_FILES.ca), ca);
  await writeFile(path.join(folder, TLS_FILES.key), key, { mode: 0o600 });
  await writeFile(path.join(folder, TLS_FILES.cert), cert);
  return folder;
}
