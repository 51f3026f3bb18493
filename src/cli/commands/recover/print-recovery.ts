/** Prints what `quorate recover` has found and done. As JSON it prints one object, at the end. */
import { formatDuration } from '../../../base/format.ts';
import {
  hasData,
  type NodeResponse,
  type NonParticipationReason,
  type RecoveryAssessment,
} from '../../../restore/recovery/assessment.ts';
import type { RecoveryOptions, RecoveryResult } from '../../../restore/recovery/procedure.ts';
import type { LossEstimate } from '../../../server/recovery/steps.ts';
import { toPrintableJson, toPrintableText } from '../../terminal/bytes-to-text.ts';
import type { Output } from '../../terminal/output.ts';

const ABSENCES: Readonly<Record<NonParticipationReason, string>> = {
  excluded: 'running, but excluded by --without',
  'peers-only': 'running, but reachable only by its peers: add its address to --endpoints',
  'no-response': 'no response',
  'not-contacted': 'not reached: its client address is missing from --endpoints, or did not respond',
};

export async function printAssessment(
  out: Output,
  assessment: RecoveryAssessment,
  { isDryRun, acceptsLoss }: Pick<RecoveryOptions, 'isDryRun' | 'acceptsLoss'>,
  nowMs: number,
): Promise<void> {
  if (out.format === 'json') return;
  const rows = [
    ...assessment.responses.map((response) => cellsOf(response, assessment)),
    ...assessment.absences.map(({ id, why }) => [id, '-', '-', '-', ABSENCES[why]]),
  ];
  await out.printMany(
    ['NODE', 'ZONE', 'TERM', 'INDEX', 'STATE'],
    rows
      .map((cells) => cells.map(toPrintableText))
      .map((cells) => ({ json: null, raw: cells.join('\t'), cells })),
  );
  const { chosen, blocker, isLossless } = assessment;
  if (chosen === null || blocker !== null) return;
  // With --accept-loss, the operator has confirmed that the other nodes are off.
  const advice = !isLossless && (isDryRun || !acceptsLoss) ? ['Shut them down first.'] : [];
  await printLines(out, [...describeLoss(assessment, nowMs), ...advice, ...describeEffects(assessment)]);
}

function describeEffects({ empty, outageMs }: RecoveryAssessment): readonly string[] {
  const joining = empty.map(({ id }) => id).join(', ');
  return [
    ...(joining === '' ? [] : [`Leave ${joining} running to join the recovered cluster.`]),
    'Recovery terminates all locks, leases, sessions and watches, and invalidates existing fencing tokens.',
    describeOutage(outageMs),
  ];
}

function describeOutage(outageMs: number | null): string {
  return outageMs === null
    ? 'The duration of the outage is unknown because the survivors with the newest log restarted during it. Nothing is subtracted from TTLs and job delays.'
    : `The outage lasted at least ${formatDuration(outageMs)}. This time is subtracted from TTLs and job delays, but not from leases.`;
}

function cellsOf(response: NodeResponse, assessment: RecoveryAssessment): readonly string[] {
  const { id, zone, state } = response;
  const last = 'log' in state ? state.log.last : null;
  return [
    id,
    zone ?? '-',
    String(last?.term ?? '-'),
    String(last?.index ?? '-'),
    describeState(response, assessment),
  ];
}

function describeState({ member, clusterId, state }: NodeResponse, assessment: RecoveryAssessment): string {
  if (clusterId !== null && clusterId !== assessment.clusterId) return 'still in the superseded cluster';
  if (state.kind === 'empty') return 'no data';
  if (!('log' in state)) return `${state.kind}: ${state.reason}`;
  if (!hasData(state.log)) return `${state.kind}; initial sync incomplete`;
  if (!state.log.isTrusted) return `${state.kind}; state is inconsistent or corrupt`;
  return member === assessment.chosen?.member ? `${state.kind}; has the newest log` : state.kind;
}

function describeLoss(
  { isLossless, completeUntilMs, leaderLostAtMs }: LossEstimate,
  nowMs: number,
): readonly string[] {
  if (isLossless) {
    return [
      'At least half of the voters survived. They have every acknowledged write, unless one was started from an older copy of its data, which only the missing nodes can detect.',
      'If the other nodes are still running, do not recover them too: that would cause a split brain.',
    ];
  }
  const at = (ms: number): string => `${new Date(ms).toISOString()} (${formatDuration(nowMs - ms)} ago)`;
  const others =
    'If the unreachable nodes still form a quorum, they accept writes until they reach a survivor.';
  if (completeUntilMs !== null) {
    return [`Writes acknowledged after ${at(completeUntilMs)} may be lost.`, others];
  }
  const known =
    leaderLostAtMs === null
      ? 'The survivors have seen no leader since they started, so the staleness of their data is unknown.'
      : `The survivors lost their leader at ${at(leaderLostAtMs)}; their replication lag is unknown.`;
  return [`Acknowledged writes may be lost. ${known}`, others];
}

/** `before` is null if an earlier command had bootstrapped the recovered cluster. */
export async function printResult(
  { out, repeatedFlags }: { readonly out: Output; readonly repeatedFlags: string },
  result: RecoveryResult,
  before: RecoveryAssessment | null,
  nowMs: number,
): Promise<void> {
  if (out.format === 'json') return await out.writeText(`${toPrintableJson(toJson(result, before))}\n`);
  if (result.kind === 'possible') {
    const flag = before === null ? '' : flagsFor(before);
    return await printLines(out, [
      `Nothing was changed. Run quorate recover${flag}${repeatedFlags} to bootstrap a recovered cluster on ${before?.chosen?.id}.`,
    ]);
  }
  const { clusterId, members, recoveryOrigin, lossEstimate } = result;
  await printLines(out, [
    `${lossEstimate === null ? 'Already recovered' : 'Recovered'}: cluster ${clusterId} has members ${members.join(', ')}. ` +
      `It continues from index ${recoveryOrigin.lastIndex} and revision ${recoveryOrigin.revision} of its original cluster.`,
    ...(lossEstimate === null
      ? ['Run quorate report to see whether writes may be lost.']
      : [...describeLoss(lossEstimate, nowMs).slice(0, 1), describeOutage(lossEstimate.outageMs)]),
    'An old node that returns with additional writes preserves them in lost/, and quorate doctor shows how to export them.',
    `${members.length < 3 ? 'It is not fault tolerant yet. ' : ''}Add old or new nodes with quorate member add ID.`,
  ]);
}

function flagsFor({ isLossless, otherHalf, missingInitialMembers, absences }: RecoveryAssessment): string {
  const excluded = absences.flatMap(({ id, why }) => (why === 'excluded' ? id : []));
  const without = [...new Set([...otherHalf, ...missingInitialMembers, ...excluded])].join(',');
  return `${without === '' ? '' : ` --without ${without}`}${isLossless ? '' : ' --accept-loss'}`;
}

function toJson(result: RecoveryResult, before: RecoveryAssessment | null): object {
  const lossEstimate = result.kind === 'possible' ? before : result.lossEstimate;
  const loss = {
    isLossless: lossEstimate?.isLossless ?? null,
    completeUntilMs: lossEstimate?.completeUntilMs ?? null,
    outageMs: lossEstimate?.outageMs ?? null,
  };
  if (result.kind === 'recovered') {
    const { clusterId, members, recoveryOrigin } = result;
    const { originalClusters, lastIndex, revision } = recoveryOrigin;
    const takenOver = { originalCluster: originalClusters[0], lastIndex, revision };
    return { clusterId, isNew: lossEstimate !== null, members, ...takenOver, ...loss };
  }
  const survivors = before?.survivors.map(({ id, zone, state }) => ({ id, zone, ...state.log.last }));
  return {
    clusterId: before?.clusterId,
    survivors,
    missing: before?.missing,
    absences: before?.absences,
    initialMember: before?.chosen?.id,
    ...loss,
  };
}

async function printLines(out: Output, lines: readonly string[]): Promise<void> {
  await out.writeText(lines.map((line) => `${toPrintableText(line)}\n`).join(''));
}
