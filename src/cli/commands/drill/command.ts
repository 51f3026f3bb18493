/** `drill` and `report`: make the leader fail on purpose, measure the effect, and list earlier results. */
import type { Command } from 'commander';

import { FAULT_DURATION_MS, FAULTS, type FaultName } from '../../../admin/faults.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { choiceParser, quantityParser } from '../../arguments/flags.ts';

interface DrillFlags {
  readonly for?: number;
  readonly dryRun?: boolean;
}

export function addDrillCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const drill = parent
    .command('drill')
    .summary('Run a failover drill and measure client impact')
    .description(
      'Inject a brief leader failure, then measure read and write downtime (RTO) and loss of acknowledged ' +
        'writes (RPO). Nodes must run with --drills, which quorate demo enables. A drill is rejected unless all ' +
        'nodes are running, caught up and consistent, the cluster can tolerate a node failure, and the last drill ' +
        'was at least ten seconds ago.',
    )
    .argument('[FAULT]', FAULTS.join(' or '), choiceParser(...FAULTS))
    .option(
      '--for <TIME>',
      `fault duration; at most ${FAULT_DURATION_MS.max / 1_000}s, default ${FAULT_DURATION_MS.default / 1_000}s`,
      quantityParser('duration', FAULT_DURATION_MS.min, FAULT_DURATION_MS.max),
    )
    .option('--dry-run', 'check preconditions and show the plan without injecting a fault')
    .addHelpText('after', DRILL_HELP)
    .action(async (fault: FaultName | undefined, flags: DrillFlags, command: Command) => {
      if (fault === undefined) throw invalidArgumentError(`FAULT is required: ${FAULTS.join(' or ')}`);
      await run(command, async (session) => {
        const { runDrill } = await import('./run-drill.ts');
        const faultRequest = { fault, forMs: flags.for ?? FAULT_DURATION_MS.default };
        await runDrill(session, faultRequest, flags.dryRun === true);
      });
    });
  const report = parent
    .command('report')
    .summary('Show drill and failover history with RTO, MTBF, MTTR and availability')
    .description(
      'List the last 100 drills and the last 100 unplanned failovers, with a summary. Incomplete drills show no ' +
        'measurements. A failover (leader-lost) lasts from the last contact with the old leader until the new one ' +
        'serves requests. A recovery (quorum-lost) lasts until quorate recover has bootstrapped the recovered ' +
        'cluster. If all nodes restarted during an outage (restarted), its duration and the availability are ' +
        'unknown. Leadership transfers are not recorded.',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  quorate report\n  quorate report -o json | jq .worstRtoMs\n  quorate report -o json | jq .reliability.availability',
    )
    .action(async (_flags: object, command: Command) => {
      await run(command, async (session) => {
        const [{ readEventLog }, { printFailureHistory }] = await Promise.all([
          import('./event-log.ts'),
          import('./print-results.ts'),
        ]);
        await printFailureHistory(session.out, await readEventLog(session), Date.now());
      });
    });
  return [drill, report];
}

const DRILL_HELP = `
Faults:
  leader-pause      pauses the leader's process, simulating a frozen host; followers detect it after a timeout
  leader-isolate    closes the leader's peer connections, simulating a crash; followers detect it immediately

The fault is cleared automatically, even if this command is stopped. The drill sends about 40 writes and 40 reads per
second to keys under ~drill-probe/, and deletes those keys at the end. Exit code 7 if an acknowledged write was lost or
a node has not recovered.

Examples:
  quorate drill leader-pause --dry-run
  quorate drill leader-pause --for 3s
  quorate drill leader-isolate -o json | jq .measured.rtoMs
  quorate report                              # show drill history`;
