/** Go programs that use etcd's own client, as Debian packages it. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

/** Debian's directory for the sources of Go packages. */
const DEBIAN_GOPATH = '/usr/share/gocode';

/** The Debian packages that `buildGoProgram` needs, each with a file that shows that it is installed. */
export const GO = [
  { program: 'go', packages: ['golang-go'] },
  { program: `${DEBIAN_GOPATH}/src/go.etcd.io/etcd/clientv3`, packages: ['golang-etcd-server-dev'] },
];

/**
 * Returns the path of the compiled program, which is deleted when this process ends. The first build on a
 * machine takes minutes; Go caches the result.
 */
export async function buildGoProgram(source: string): Promise<string> {
  const dir = mkdtempSync(path.join(tmpdir(), 'quorate-go-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  const binary = path.join(dir, path.basename(source, '.go'));
  await promisify(execFile)('go', ['build', '-o', binary, source], {
    env: { ...process.env, GO111MODULE: 'off', GOPATH: DEBIAN_GOPATH, GOFLAGS: '' },
  });
  return binary;
}
