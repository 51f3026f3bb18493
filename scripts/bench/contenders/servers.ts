/** Runs the servers of a contender as processes of the harness. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';

import { freePorts } from '../../../test/support/harness/free-ports.ts';
import { ProcessGroup } from '../../../test/support/harness/process-group.ts';
import type { Command } from '../../../test/support/harness/supervised-process.ts';
import { SupervisedProcess } from '../../../test/support/harness/supervised-process.ts';
import { issueCertificates } from './certificates.ts';
import { withFsyncDelay } from './delay-fsync.ts';

/** Where one server lives */
export interface Place {
  id: string;
  dataDir: string;
  /** Its certificates, if the cluster is secured */
  tlsDir: string;
  /** Free ports, as many as requested */
  ports: readonly number[];
}

export type Servers = Awaited<ReturnType<typeof launchServers>>;

/** The time after which a backup or restore counts as failed, so that the run continues. */
export const COMMAND_TIMEOUT_MS = 180_000;

/** Starts the processes without waiting until they are ready. */
export async function launchServers(
  {
    servers: count,
    portsEach,
    canDelayFsync = false,
    isSecured = false,
  }: { servers: number; portsEach: number; canDelayFsync?: boolean; isSecured?: boolean },
  commandOf: (place: Place, all: readonly Place[]) => Command | Promise<Command>,
) {
  const group = await ProcessGroup.create();
  const ports = await freePorts(count * portsEach);
  const certs = path.join(group.dir, 'certs');
  const places = Array.from({ length: count }, (_, index) => ({
    id: `n${index + 1}`,
    dataDir: path.join(group.dir, `n${index + 1}`),
    tlsDir: path.join(certs, `n${index + 1}`),
    ports: ports.slice(index * portsEach, (index + 1) * portsEach),
  }));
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
    /** Returns the directory with a user's certificate, if the cluster is secured. */
    tlsOf: (user: string) => (isSecured ? path.join(certs, user) : undefined),
    server({ id }: { id: string }) {
      const found = servers.find((server) => server.id === id);
      if (found === undefined) throw new Error(`no server ${id}`);
      return found;
    },
    /** Waits for `ready`. If it fails, cleans up and throws the servers' output. */
    async whenReady(ready: () => Promise<unknown>) {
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
