import type { Command } from 'commander';

import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { addClientFlagsWithTimeout, readClientFlags } from '../../arguments/client-flags.ts';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.ts';
import type { Io } from '../../terminal/io.ts';

export function addDoctorCommand(parent: Command, io: Io, setExitCode: (code: ExitCode) => void): Command {
  return addClientFlagsWithTimeout(parent.command('doctor'), STATUS_TIMEOUT_MS)
    .summary('Diagnose cluster problems and suggest fixes')
    .description(
      'Check all members and list problems by severity, one line per cause, with a suggested fix. Covers the ' +
        'current state, the last 15 minutes, anything that would prevent a node from restarting, and, if you may read ' +
        'them, paused queues and misleading schedules and access rules. Findings are ' +
        'rechecked after one second, or for up to ten seconds if nodes have just started. Exits with code 7 on ' +
        'warnings or critical findings, but not on notes.',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  quorate doctor\n  quorate doctor -o json | jq -r .cause\n\n' +
        'Before you stop a node, use quorate status --check --without ID.\nAll causes and thresholds: docs/reference/doctor.md.',
    )
    .action(async (_flags: object, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io, STATUS_TIMEOUT_MS);
      const [
        { fetchFullClusterReport },
        { pollUntilFindingsStable, printDiagnosis },
        { FINDING_CAUSES, needsAction, sortBySeverity },
        { withConnectionFlags },
        { checkStoredData },
      ] = await Promise.all([
        import('../../cluster/fetch-status.ts'),
        import('./doctor.ts'),
        import('../../../health/finding-causes.ts'),
        import('../../cluster/format-findings.ts'),
        import('./stored-data.ts'),
      ]);
      const diagnosis = await pollUntilFindingsStable(
        () => fetchFullClusterReport(connection, timeoutMs),
        (ms) => sleep(systemClock, ms),
      );
      // In an outage, reads would only delay the diagnosis. A full store still serves them.
      const isOutage = diagnosis.findings.some(
        ({ cause }) =>
          FINDING_CAUSES[cause].level === 'critical' && cause !== 'disk-full' && cause !== 'memory-full',
      );
      const stored = isOutage ? [] : await checkStoredData({ connection, timeoutMs });
      const findings = sortBySeverity([...diagnosis.findings, ...stored]);
      await printDiagnosis(out, { ...diagnosis, findings: withConnectionFlags(findings, command) });
      if (findings.some(needsAction)) setExitCode(EXIT.unhealthy);
    });
}
