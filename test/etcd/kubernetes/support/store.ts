/** The store of an API server: nodes of Quorate or of etcd, each on a host of its own, with TLS. */
import path from 'node:path';

import { run } from '../../../support/engine/command.ts';
import { MAIN } from '../../../support/harness/local-node.ts';
import type { Command, SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { etcdToCompareAccess, newestEtcdctl } from '../../../support/programs/newest-etcd.ts';
import { flags, type Host, type Network } from './network.ts';

export type StoreKind = 'quorate' | 'etcd';

export interface Member {
  readonly host: Host;
  /** The URL for clients. */
  readonly url: string;
  readonly dataDir: string;
  readonly process: SupervisedProcess;
  readonly command: Command;
}

export interface StoreOptions {
  readonly kind: StoreKind;
  readonly nodes: number;
  /** Distinguishes the stores of one network. At most 12 characters. By default the kind. */
  readonly name?: string;
}

interface EndpointStatus {
  readonly Endpoint: string;
  readonly Status: { readonly header: { readonly member_id: number }; readonly leader?: number };
}

const CLIENT_PORT = 2379;
const PEER_PORT = 2380;
const START_TIMEOUT_MS = 90_000;

export class Store {
  readonly kind: StoreKind;
  readonly members: readonly Member[];
  /** The files of the client `root`. All stores of a network have the same CA. */
  readonly keys: {
    readonly dir: string;
    readonly ca: string;
    readonly cert: string;
    readonly key: string;
  };
  readonly #network: Network;

  private constructor(network: Network, kind: StoreKind, members: readonly Member[]) {
    this.#network = network;
    this.kind = kind;
    this.members = members;
    this.keys = keysIn(network.path('certs', 'root'));
  }

  /** Creates hosts and certificates, and starts no node. */
  static async plan(network: Network, { kind, nodes, name = kind }: StoreOptions): Promise<Store> {
    const hosts: Host[] = [];
    for (let number = 1; number <= nodes; number += 1) hosts.push(await network.addHost(`${name}-${number}`));
    const certs = flags({ dir: network.path('certs'), peers: peersOf(hosts, '') });
    await run(process.execPath, [MAIN, 'certs', ...certs]);
    const members = hosts.map(async (host) => {
      const dataDir = network.path(host.name);
      const place = { host, hosts, dataDir, certs: network.path('certs', host.name) };
      const command = kind === 'etcd' ? await etcdCommand(place) : quorateCommand(place);
      const url = `https://${host.address}:${CLIENT_PORT}`;
      return { host, url, dataDir, process: network.process(host.name), command };
    });
    return new Store(network, kind, await Promise.all(members));
  }

  /** Starts a new cluster, and resolves when all nodes serve clients. */
  static async start(network: Network, options: StoreOptions): Promise<Store> {
    const store = await Store.plan(network, options);
    store.launch();
    if (store.kind === 'quorate') await store.quorate('init', '--timeout', `${START_TIMEOUT_MS}ms`);
    await store.untilHealthy();
    return store;
  }

  get urls(): string[] {
    return this.members.map(({ url }) => url);
  }

  /** Starts the nodes that are down, and does not wait for them. */
  launch(): void {
    for (const member of this.members) if (!member.process.alive) member.process.spawn(member.command);
  }

  async untilHealthy(): Promise<void> {
    await waitFor(
      `all nodes of ${this.kind} healthy`,
      () => this.etcdctl('endpoint', 'health'),
      START_TIMEOUT_MS,
    );
  }

  async leader(): Promise<Member> {
    return await waitFor(`a leader of ${this.kind}`, async () => {
      const statuses: EndpointStatus[] = JSON.parse(
        await this.etcdctl('endpoint', 'status', '--write-out=json'),
      );
      const leading = statuses.find(({ Status }) => Status.leader === Status.header.member_id);
      return this.members.find(({ url }) => url === leading?.Endpoint);
    });
  }

  async etcdctl(...args: readonly string[]): Promise<string> {
    const { ca, cert, key } = this.keys;
    const connection = flags({ endpoints: this.urls.join(), cacert: ca, cert, key });
    return await this.#network.hub.run(await newestEtcdctl(), [...connection, ...args]);
  }

  /** Returns the command line of Quorate as a client of this store. */
  quorateCommand(...args: readonly string[]): Command {
    const endpoints = this.members.map(({ host }) => `${host.address}:${CLIENT_PORT}`).join();
    const connection = flags({ endpoints, tls: this.keys.dir });
    return this.#network.hub.command(process.execPath, [MAIN, ...args, ...connection]);
  }

  async quorate(...args: readonly string[]): Promise<string> {
    const command = this.quorateCommand(...args);
    return await run(command.program, command.args);
  }
}

interface Place {
  readonly host: Host;
  readonly hosts: readonly Host[];
  readonly dataDir: string;
  readonly certs: string;
}

/** All settings have their defaults. */
function quorateCommand({ host, hosts, dataDir, certs }: Place): Command {
  const settings = flags({
    id: host.name,
    data: dataDir,
    cluster: 'kubernetes',
    peers: peersOf(hosts, ''),
    client: `${host.address}:${CLIENT_PORT}`,
    tls: certs,
  });
  // The nodes share one machine, so each gets one background thread of V8.
  return host.command(process.execPath, ['--v8-pool-size=1', MAIN, 'start', ...settings]);
}

/** `snapshot-count` and the interval of progress notifications are those that kubeadm gives etcd. */
async function etcdCommand({ host, hosts, dataDir, certs }: Place): Promise<Command> {
  const { ca, cert, key } = keysIn(certs);
  const settings = flags({
    name: host.name,
    'data-dir': dataDir,
    'listen-client-urls': `https://${host.address}:${CLIENT_PORT}`,
    'advertise-client-urls': `https://${host.address}:${CLIENT_PORT}`,
    'listen-peer-urls': peerUrlOf(host),
    'initial-advertise-peer-urls': peerUrlOf(host),
    'initial-cluster': peersOf(hosts, 'https://'),
    'client-cert-auth': true,
    'trusted-ca-file': ca,
    'cert-file': cert,
    'key-file': key,
    'peer-trusted-ca-file': ca,
    'peer-cert-file': cert,
    'peer-key-file': key,
    'snapshot-count': 10_000,
    'experimental-watch-progress-notify-interval': '5s',
  });
  return host.command(await etcdToCompareAccess(), settings);
}

export function peerUrlOf({ address }: Host): string {
  return `https://${address}:${PEER_PORT}`;
}

function peersOf(hosts: readonly Host[], scheme: string): string {
  return hosts.map(({ name, address }) => `${name}=${scheme}${address}:${PEER_PORT}`).join();
}

function keysIn(dir: string): Store['keys'] {
  const file = (name: string): string => path.join(dir, name);
  return { dir, ca: file('ca.crt'), cert: file('tls.crt'), key: file('tls.key') };
}
