/** The API server, the controller manager and the scheduler of Kubernetes, on the hub of a network. */
import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';

import type { Command, SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { CACHE } from '../../../support/programs/cache-directory.ts';
import { KUBERNETES } from '../../../support/programs/conda-programs.ts';
import { Api } from './api.ts';
import { flags, type Network } from './network.ts';
import type { Store } from './store.ts';

export const CONTEXT = 'test';
const TOKEN = 'test';
const CONTROLLERS = ['kube-controller-manager', 'kube-scheduler'] as const;
/** Not a guarantee, only a timeout. */
export const WAIT_TIMEOUT_MS = 180_000;

interface Lease {
  readonly spec: {
    readonly holderIdentity: string;
    readonly acquireTime: string;
    readonly renewTime: string;
  };
}

/** Returns the path of a program of Kubernetes, or of CoreDNS. The test command has downloaded them. */
export function programOf(name: string): string {
  return path.join(CACHE, KUBERNETES.name, 'bin', name);
}

export class ControlPlane {
  readonly api: Api;
  /** The file with the address of the API server and the token of its administrator. */
  readonly kubeconfig: string;
  readonly #network: Network;
  readonly #apiServer: SupervisedProcess;
  readonly #controllers: readonly SupervisedProcess[];

  private constructor(network: Network) {
    this.#network = network;
    this.api = new Api(network.path('api.sock'));
    this.kubeconfig = network.path('kubeconfig');
    this.#apiServer = network.process('kube-apiserver');
    this.#controllers = CONTROLLERS.map((name) => network.process(name));
  }

  /** Writes the keys and the configuration, and starts no server. */
  static async plan(network: Network): Promise<ControlPlane> {
    const plane = new ControlPlane(network);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await writeFile(network.path('accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
    await writeFile(network.path('tokens'), `${TOKEN},admin,1,system:masters\n`);
    const cluster = { server: `https://${network.hub.address}:6443`, 'insecure-skip-tls-verify': true };
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': CONTEXT,
      clusters: [{ name: CONTEXT, cluster }],
      users: [{ name: CONTEXT, user: { token: TOKEN } }],
      contexts: [{ name: CONTEXT, context: { cluster: CONTEXT, user: CONTEXT } }],
    };
    await writeFile(plane.kubeconfig, JSON.stringify(config));
    const proxy = flags({ 'unix-socket': network.path('api.sock'), 'disable-filter': true });
    network.process('kubectl proxy').spawn(plane.kubectlCommand('proxy', ...proxy));
    return plane;
  }

  /** Resolves when the API server is ready, which includes that it has filled its caches. */
  async startApiServer(store: Store, more: Parameters<typeof flags>[0] = {}): Promise<void> {
    const network = this.#network;
    const settings = flags({
      'etcd-servers': store.urls.join(),
      'etcd-cafile': store.keys.ca,
      'etcd-certfile': store.keys.cert,
      'etcd-keyfile': store.keys.key,
      'advertise-address': network.hub.address,
      'cert-dir': network.path('api'),
      'token-auth-file': network.path('tokens'),
      'authorization-mode': 'RBAC',
      'service-account-issuer': 'https://kubernetes.default.svc',
      'service-account-key-file': network.path('accounts.key'),
      'service-account-signing-key-file': network.path('accounts.key'),
      'service-cluster-ip-range': '10.78.0.0/24',
      'kubelet-preferred-address-types': 'InternalIP',
      // Otherwise open watches delay a stop by a minute.
      'shutdown-watch-termination-grace-period': '1s',
      ...more,
    });
    this.#apiServer.spawn(network.hub.command(programOf('kube-apiserver'), settings));
    await waitFor('the API server ready', () => this.api.text('/readyz'), WAIT_TIMEOUT_MS);
    await waitFor('the namespace default', () => this.api.get('/api/v1/namespaces/default'));
  }

  /** The most recent lines of the API server's log. */
  get apiServerLog(): readonly string[] {
    return this.#apiServer.log;
  }

  async stopApiServer(): Promise<void> {
    await this.#apiServer.stop();
  }

  /** Stops the controllers and the API server, if they run. */
  async stop(): Promise<void> {
    for (const process of [...this.#controllers, this.#apiServer]) {
      if (process.alive) await process.stop();
    }
  }

  /** Resolves when the controllers hold their leases, and have begun to work. */
  async startControllers(): Promise<void> {
    const network = this.#network;
    const manager = flags({
      'service-account-private-key-file': network.path('accounts.key'),
      'root-ca-file': network.path('api', 'apiserver.crt'),
    });
    for (const controller of this.#controllers) {
      const own = controller.id === 'kube-controller-manager' ? manager : [];
      const settings = [...flags({ kubeconfig: this.kubeconfig, 'secure-port': 0 }), ...own];
      controller.spawn(network.hub.command(programOf(controller.id), settings));
    }
    await waitFor('the leases of the controllers', () => this.leases(), WAIT_TIMEOUT_MS);
    await this.untilUsable('default');
  }

  /** Waits until the controller manager has made what the pods of a namespace need. */
  async untilUsable(namespace: string): Promise<void> {
    for (const object of ['serviceaccounts/default', 'configmaps/kube-root-ca.crt']) {
      await waitFor(object, () => this.api.get(`/api/v1/namespaces/${namespace}/${object}`), WAIT_TIMEOUT_MS);
    }
  }

  /** Returns the leases of the controllers. */
  async leases(): Promise<Lease['spec'][]> {
    const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
    return await Promise.all(
      CONTROLLERS.map(async (name) => (await this.api.get<Lease>(`${leases}/${name}`)).spec),
    );
  }

  /** The names of the controllers that do not run. A controller exits when it loses its lease. */
  get endedControllers(): string[] {
    return this.#controllers.filter(({ alive }) => !alive).map(({ id }) => id);
  }

  kubectlCommand(...args: readonly string[]): Command {
    return this.#network.hub.command(programOf('kubectl'), this.#kubectlArgs(args));
  }

  async kubectl(args: readonly string[], input = ''): Promise<string> {
    const options = { input, timeoutMs: 2 * WAIT_TIMEOUT_MS };
    return await this.#network.hub.run(programOf('kubectl'), this.#kubectlArgs(args), options);
  }

  async apply(...items: readonly object[]): Promise<void> {
    await this.kubectl(['apply', '--filename=-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  }

  #kubectlArgs(args: readonly string[]): string[] {
    return [...flags({ kubeconfig: this.kubeconfig, 'cache-dir': this.#network.path('kubectl') }), ...args];
  }
}
