import type { Command } from 'commander';

import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { addClientFlagsWithTimeout, readClientFlags } from '../../arguments/client-flags.ts';
import { parseNodeIds } from '../../arguments/flags.ts';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.ts';
import type { Io } from '../../terminal/io.ts';

interface StatusFlags {
  readonly check?: boolean;
  readonly without?: readonly string[];
}

export function addStatusCommand(parent: Command, io: Io, setExitCode: (code: ExitCode) => void): Command {
  return addClientFlagsWithTimeout(parent.command('status'), STATUS_TIMEOUT_MS)
    .summary('Show the status of all nodes')
    .description(
      'Show the state of every member and the findings of quorate doctor, even if the cluster has no quorum. ' +
        'A leader with an outdated term is shown as stale-leader. ' +
        'Exit code 0 if at least one node responds, 5 if none does, 7 if the nodes belong to different clusters. ' +
        'One reachable endpoint is enough to discover the others, and it relays the status of unreachable members that are not in --endpoints.',
    )
    .option(
      '--check',
      'exit code 7 unless all members are running and voting (except replicas), have disk space, agree on a leader and can restart',
    )
    .option(
      '--without <IDS>',
      'check instead that these nodes can be stopped or erased: exit code 7 unless the other voters are healthy and a majority',
      parseNodeIds,
    )
    .addHelpText(
      'after',
      '\nExamples:\n  quorate status\n  quorate status -o json | jq .role\n  quorate status --check\n  quorate status --check --without n1,n4',
    )
    .action(async ({ check, without }: StatusFlags, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io, STATUS_TIMEOUT_MS);
      const [
        { fetchFullClusterReport },
        { diagnose, unhealthyReason },
        { unhealthyReasonWithout },
        { printStatus },
        { withConnectionFlags },
      ] = await Promise.all([
        import('../../cluster/fetch-status.ts'),
        import('../../../health/diagnose.ts'),
        import('../../../health/remaining-voters.ts'),
        import('../../cluster/status-table.ts'),
        import('../../cluster/format-findings.ts'),
      ]);
      const report = await fetchFullClusterReport(connection, timeoutMs);
      const health = diagnose(report);
      await printStatus(out, report, { ...health, findings: withConnectionFlags(health.findings, command) });
      // Piped output has no findings, and a slow disk fails no check, so nothing else would mention it.
      if (out.format === 'raw') {
        for (const { cause, what } of health.findings) {
          if (cause === 'disk-slow') io.stderr.write(`warning: ${what}\n`);
        }
      }
      if (without !== undefined) {
        const reason = unhealthyReasonWithout(report, without);
        if (reason === null) return void io.stderr.write(`${without.join(', ')} can be stopped\n`);
        io.stderr.write(`unhealthy without ${without.join(', ')}: ${reason}\n`);
        setExitCode(EXIT.unhealthy);
        return;
      }
      const { failedChecks } = health;
      if (failedChecks.length === 0) return;
      // A table is followed by the findings, so their names are enough here.
      const causes = [...new Set(failedChecks.map(({ cause }) => cause))];
      io.stderr.write(`unhealthy: ${out.format === 'table' ? causes.join(', ') : unhealthyReason(report)}\n`);
      const isSplit = causes.includes('split-brain');
      if (isSplit || check === true) setExitCode(EXIT.unhealthy);
    });
}
