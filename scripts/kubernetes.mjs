/**
 * Checks cluster/kubernetes with the API server of Kubernetes: it refuses unknown fields and invalid values. Needs etcd,
 * kube-apiserver and kubectl, for example from conda-forge (etcd, kubernetes-server).
 *
 *   PATH=…/bin:$PATH node scripts/kubernetes.mjs
 */
import { generateKeyPairSync } from 'node:crypto';
import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { run } from './engine/command.mjs';
import { freePorts } from './support/free-ports.mjs';
import { Leftovers } from './support/leftovers.mjs';
import { waitFor } from './support/wait-for.mjs';

/** cluster/kubernetes/issuer.yaml needs the types of cert-manager, which the server does not have. */
const FILES = ['quorate.yaml', 'drill.yaml'].map((name) =>
  fileURLToPath(new URL(`../cluster/kubernetes/${name}`, import.meta.url)),
);
const TOKEN = 'check';

const folder = await mkdtemp(path.join(tmpdir(), 'quorate-kubernetes-'));
const leftovers = new Leftovers();
leftovers.folder(folder);
try {
  const [client = 0, peer = 0, api = 0] = await freePorts(3);
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = path.join(folder, 'key.pem');
  await writeFile(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  await writeFile(path.join(folder, 'tokens'), `${TOKEN},admin,1,system:masters\n`);
  start('etcd', {
    'data-dir': path.join(folder, 'etcd'),
    'listen-client-urls': url(client),
    'advertise-client-urls': url(client),
    'listen-peer-urls': url(peer),
    'initial-advertise-peer-urls': url(peer),
    'initial-cluster': `default=${url(peer)}`,
  });
  start('kube-apiserver', {
    'etcd-servers': url(client),
    'bind-address': '127.0.0.1',
    'secure-port': api,
    'cert-dir': folder,
    'service-account-issuer': 'https://localhost',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-cluster-ip-range': '10.250.0.0/24',
    'token-auth-file': path.join(folder, 'tokens'),
  });
  const server = ['--server', `https://127.0.0.1:${api}`, '--token', TOKEN, '--insecure-skip-tls-verify'];
  await waitFor('the API server', async () => await run('kubectl', [...server, 'get', '--raw', '/readyz']));
  process.stdout.write(
    await run('kubectl', [...server, 'apply', '--validate=strict', '--filename', FILES.join()]),
  );
} finally {
  await leftovers.close();
  await rm(folder, { recursive: true, force: true });
}

/** @param {number} port */
function url(port) {
  return `http://127.0.0.1:${port}`;
}

/** @param {string} program @param {Readonly<Record<string, string | number>>} flags */
function start(program, flags) {
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(program, args, { stdio: 'ignore' });
  child.once('error', ({ message }) => process.stderr.write(`${message}\n`));
  leftovers.born(child.pid);
}
