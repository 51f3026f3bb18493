import type { Command } from 'commander';

import { INIT_MIN_UPTIME_MS } from '../../../wire/defaults.ts';
import {
  addEndpointsFlag,
  addOutputFlag,
  type ClientFlags,
  readClientFlags,
} from '../../arguments/client-flags.ts';
import { envFlag, parseDuration } from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';

/** Longer than for other commands, because `init` is often run while the nodes are still starting. */
export const TIMEOUT_MS = 30_000;

export function addInitCommand(parent: Command, io: Io): Command {
  const command = addEndpointsFlag(parent.command('init')).addOption(
    envFlag(
      '--timeout <TIME>',
      `how long to wait for nodes to start; default ${TIMEOUT_MS / 1_000}s`,
      parseDuration,
    ),
  );
  return addOutputFlag(command)
    .option(
      '--access <FILE>',
      'initial access rules, enforced from bootstrap (see quorate access apply); - for standard input',
    )
    .summary('Bootstrap a new cluster (run once, after starting the nodes)')
    .description(
      'Bootstrap a new cluster from the nodes in --peers, using any of them as the endpoint. All nodes must be ' +
        'running, empty and configured with the same peers. Has no effect on an existing cluster, and is safe to ' +
        'rerun if interrupted.',
    )
    .addHelpText('after', INIT_HELP)
    .action(async () => {
      const { connection, out } = readClientFlags(command, io);
      const { timeout = TIMEOUT_MS, access } = command.opts<ClientFlags & { readonly access?: string }>();
      const { runInit } = await import('./init.ts');
      await runInit({ connection, out, io, timeoutMs: timeout, accessFile: access });
    });
}

const INIT_HELP = `
Do not run init after snapshot restore, or for a node that lost its data (it rejoins automatically). Do not run it
from a service, job or hook: if nodes lose their data while the other members are unreachable, it would bootstrap
a second cluster.

init waits until every node has been up for ${INIT_MIN_UPTIME_MS / 1_000} s, so that members of an existing cluster can reach them first.
With TLS, it requires the root client certificate or a node certificate.

Exit codes: 0 bootstrapped or already exists, 4 an empty node detected an existing cluster, or the cluster was not
bootstrapped with the --access rules (INIT_REJECTED), 5 a node is missing or its configuration differs
(NOT_BOOTSTRAPPED, UNAVAILABLE), 6 outcome unknown: rerun the command.

Examples:
  quorate init
  quorate init --endpoints 10.0.0.1:7400 --tls certs/root --access access-rules`;
