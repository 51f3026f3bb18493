/** Hints for a start with incomplete settings. In the container image, they are Docker commands. */
import { shellQuote } from '../../base/printable.ts';

type Env = Readonly<Record<string, string | undefined>>;

/**
 * Returns the name of the image in which this process runs, as cluster/Dockerfile sets it. Returns null
 * outside the image, and on Kubernetes, where a Docker command would not help.
 */
export function dockerImageOf(env: Env): string | null {
  return env['KUBERNETES_SERVICE_HOST'] === undefined ? (env['QUORATE_OWN_IMAGE'] ?? null) : null;
}

/** Explains how to run a single node. `needsInsecure` means that it would listen beyond loopback without TLS. */
export function singleNodeHint(env: Env, needsInsecure: boolean): string {
  const image = dockerImageOf(env);
  if (image === null) {
    return `For a single node, use --standalone --data DIR${needsInsecure ? ' --insecure (only on a trusted network)' : ''}`;
  }
  return (
    'For a single development node, without TLS or authentication, run:\n' +
    `  docker run --detach --name quorate-dev -v quorate-dev:/data -p 127.0.0.1:7400:7400 ${image} start --standalone --insecure`
  );
}

/**
 * Returns the steps that give access to the restored copy of a TLS cluster without its certificates. They
 * work because a node trusts the CA in its own directory, and `root` has all permissions whatever the rules
 * say. `peers` is the value of `--peers`, and `id` one of its nodes.
 */
export function newCertificatesHint(id: string, peers: string): string {
  return [
    'To use a restored copy without the original certificates, issue new ones:',
    `  1. Run: quorate certs --dir restored-certs --peers ${shellQuote(peers)}`,
    `  2. Start each node with its own directory, such as --tls restored-certs/${id}`,
    '  3. Run client commands with --tls restored-certs/root, which has all permissions',
  ].join('\n');
}
