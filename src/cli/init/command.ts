import type { Command } from 'commander';
import { INIT_MIN_UPTIME_MS } from '../../wire/defaults.ts';
import {
  addEndpointsFlag,
  addOutputFlag,
  type ClientFlags,
  readClientFlags,
} from '../command/client-flags.ts';
import { parseDuration, envFlag } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

/** Longer than for other commands, because `runInit` often follows the start of the nodes at once. */
const TIMEOUT_MS = 30_000;

export function addInitCommand(parent: Command, io: Io): Command {
  const command = addEndpointsFlag(parent.command('init')).addOption(
    envFlag(
      '--timeout <TIME>',
      `how long to wait for nodes that are starting; default ${TIMEOUT_MS / 1_000}s`,
      parseDuration,
    ),
  );
  return addOutputFlag(command)
    .option(
      '--access <FILE>',
      'the first access rules, as for quorate access apply, or - for standard input; the cluster never runs without them',
    )
    .summary('bootstrap a new cluster; run it once, after its nodes have started')
    .description(
      'Found a new cluster of the nodes in --peers. Send it to any of them. All must be running and empty, with the ' +
        'same list of peers. On a cluster that exists it changes nothing. If it was interrupted, repeat it.',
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
Do not run it for a node that has lost its data, which rejoins by itself, or after snapshot restore. Do not put it into
a service, a job or a hook: if nodes lose their data while the other members are unreachable, it bootstraps a second cluster.

It waits until every node has run for ${INIT_MIN_UPTIME_MS / 1_000} s, so that the members of an existing cluster can reach them first. With TLS it
needs the client certificate root, or the certificate of a node.

Exit codes: 0 bootstrapped now or before, 4 an empty node knows of an existing cluster, or the cluster was not bootstrapped with
the rules of --access (INIT_REJECTED), 5 a node is missing or has other settings (NOT_BOOTSTRAPPED, UNAVAILABLE), 6 outcome unknown: repeat it.

Examples:
  quorate init
  quorate init --endpoints 10.0.0.1:7400 --tls certs/root --access access-rules`;
