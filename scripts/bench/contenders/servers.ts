/** Runs the servers of a contender as processes of the harness. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { freePorts } from '../../../test/support/harness/free-ports.ts';
import { ProcessGroup } from '../../../test/support/harness/process-group.ts';
import { type Command, SupervisedProcess } from '../../../test/support/harness/supervised-process.ts';
import { issueCertificates } from './certificates.ts';
import type { Place, StartOptions } from './contract.ts';
import { withFsyncDelay } from './delay-fsync.ts';
import type { Hosts } from './hosts.ts';

export interface Layout extends Pick<StartOptions, 'routePeers'> {
  readonly servers: number;
  readonly portsEach: number;
  readonly hosts: Hosts;
  readonly canDelayFsync?: boolean;
  readonly isSecured?: boolean;
}

export type ServerProcess = SupervisedProcess &
  Place & { readonly launch: (...moreArgs: readonly string[]) => void };

export interface Servers {
  readonly servers: readonly ServerProcess[];
  /** Returns the directory with a user's certificate, if the cluster is secured. */
  tlsOf(user: string): string | undefined;
  server(server: { id: string }): ServerProcess;
  /** Waits for `ready`. If it fails, cleans up and throws the servers' output. */
  whenReady(ready: () => Promise<unknown>): Promise<void>;
  dispose(): Promise<void>;
}

/** The time after which a backup or restore counts as failed, so that the run continues. */
export const COMMAND_TIMEOUT_MS = 180_000;

/** Starts the processes without waiting until they are ready. */
export async function launchServers(
  { servers: count, portsEach, hosts, canDelayFsync = false, isSecured = false, routePeers }: Layout,
  commandOf: (place: Place, all: readonly Place[]) => Command | Promise<Command>,
): Promise<Servers> {
  const group = await ProcessGroup.create();
  const ports = await freePorts(count * portsEach);
  const certs = path.join(group.dir, 'certs');
  const dirs = await Promise.all(hosts.volumes.map((volume) => group.createDirectoryIn(volume)));
  const places = await Array.fromAsync({ length: count }, async (_, index): Promise<Place> => {
    const id = `n${index + 1}`;
    const own = ports.slice(index * portsEach, (index + 1) * portsEach);
    const listen = `${hosts.peerListen}:${own[1]}`;
    return {
      id,
      dataDir: path.join(dirs[index % dirs.length] ?? group.dir, id),
      tlsDir: path.join(certs, id),
      ports: own,
      peer: { listen, advertised: (await routePeers?.(listen)) ?? `${hosts.peerHost}:${own[1]}` },
    };
  });
  if (isSecured) await issueCertificates(certs, places);
  const servers = await Promise.all(
    places.map(async (place) => {
      await mkdir(place.dataDir);
      const plain = { ...(await commandOf(place, places)), cwd: group.dir };
      const command = canDelayFsync ? await withFsyncDelay(place, plain) : plain;
      const server = new SupervisedProcess(place.id, group);
      const launch = (...moreArgs: readonly string[]) =>
        server.spawn({ ...command, args: [...command.args, ...moreArgs] });
      return Object.assign(server, place, { launch });
    }),
  );
  for (const server of servers) server.launch();
  return {
    servers,
    tlsOf: (user) => (isSecured ? path.join(certs, user) : undefined),
    server({ id }) {
      const found = servers.find((server) => server.id === id);
      if (found === undefined) throw new Error(`no server ${id}`);
      return found;
    },
    async whenReady(ready) {
      try {
        await ready();
      } catch (error) {
        await group.close();
        throw new Error(`not ready:\n${servers.map((server) => server.tail(10)).join('\n')}`, {
          cause: error,
        });
      }
    },
    dispose: () => group.close(),
  };
}
