/** Certificates for tests, made as `quorate certs` makes them. */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { toPem } from '../../src/cli/commands/certs/authority.ts';
import type { CertificateSubject, CertificateWithKey } from '../../src/cli/commands/certs/certificate.ts';
import { issueCertificate } from '../../src/cli/commands/certs/certificate.ts';
import type { TlsKeys } from '../../src/transport/sockets/tls-keys.ts';
import { TLS_FILES } from '../../src/wire/defaults.ts';
import type { ExternalAuthority } from './external-authorities.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

/** A CA and the certificates that it signs. Certificates of nodes are valid for `hosts`. */
export class TestAuthority {
  readonly #hosts: readonly string[];
  readonly #own: CertificateWithKey;

  constructor(hosts: readonly string[] = ['127.0.0.1', 'localhost'], validForMs = 90 * DAY_MS) {
    this.#hosts = hosts;
    const now = Date.now();
    this.#own = issueCertificate(
      { name: 'test CA', use: 'authority', hosts: [], expiresAt: now + validForMs },
      now,
    );
  }

  /** The CA's certificate and key, to be stored in the directory of `quorate certs`. */
  get authority(): ExternalAuthority {
    return { cert: this.#own.certificate.toString(), key: toPem(this.#own.key) };
  }

  /** Returns a certificate that is valid for 40 days and was issued `agoDays` ago. */
  keys(name: string, use: CertificateSubject['use'] = 'node', agoDays = 0): TlsKeys {
    const madeAt = Date.now() - agoDays * DAY_MS;
    const { certificate, key } = issueCertificate(
      { name, use, hosts: this.#hosts, expiresAt: madeAt + 40 * DAY_MS },
      madeAt,
      this.#own,
    );
    return {
      ca: this.#own.certificate.toString(),
      cert: certificate.toString(),
      key: toPem(key),
    };
  }
}

/** Writes the files that a node or a client expects in its TLS directory. */
export async function writeKeys(dir: string, { ca, cert, key }: TlsKeys): Promise<string> {
  await mkdir(dir, { recursive: true });
  await writeFile(path.join(dir, TLS_FILES.ca), ca);
  await writeFile(path.join(dir, TLS_FILES.key), key, { mode: 0o600 });
  await writeFile(path.join(dir, TLS_FILES.cert), cert);
  return dir;
}
