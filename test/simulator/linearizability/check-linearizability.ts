/**
 * Runs both linearizability checkers on one history. The black-box search uses only what the clients saw; the
 * replay checker also uses the committed log. If the replay checker accepts a history, the search must accept
 * it too. Otherwise one of the checkers has a bug, and the verdict is `contradiction`.
 *
 * The replay checker may reject a history that the search accepts, because the log also shows errors that no
 * client could notice. An example is a lost write that was never read.
 */
import type { OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { BlackBoxOptions, BlackBoxVerdict } from './black-box.ts';
import { checkBlackBox } from './black-box.ts';
import type { ClientOperation, CommittedLog, History } from './history/history.ts';
import type { ReplayOptions, ReplayVerdict } from './replay/check-replay.ts';
import { checkReplay } from './replay/check-replay.ts';
import { positionOfRead } from './replay/replay-log.ts';
import { resolveUnknownWrites } from './resolve-unknown-writes.ts';

export interface LinearizabilityResult {
  /**
   * Only `legal` is a pass. `unknown` means that the search gave up, `contradiction` that the checkers
   * disagree.
   */
  readonly verdict: 'legal' | 'illegal' | 'unknown' | 'contradiction';
  readonly blackBox: BlackBoxVerdict;
  readonly replay: ReplayVerdict;
  /** A human-readable explanation of the failure; empty if the history is legal. */
  readonly report: string;
}

/**
 * The step limit of the linearizability search (about one second) when replaying the log has already shown a
 * violation. The limit is low because the search can then only add detail to the report.
 */
const MAX_REPORT_STEPS = 1_000_000;

/**
 * Checks a history for linearizability with both the replay checker and the black-box search. `log` must
 * contain every entry that was committed before the last operation returned.
 */
export function checkLinearizability(
  history: History,
  log: CommittedLog,
  options: BlackBoxOptions & ReplayOptions = {},
): LinearizabilityResult {
  const replay = checkReplay(history, log, options);
  const blackBox =
    replay.type === 'legal'
      ? searchWithReplayHints(history, replay, options)
      : checkBlackBox(
          history.filter((call) => !isTooLarge(call)),
          { maxSteps: MAX_REPORT_STEPS, ...options },
        );
  const verdict = verdictOf(replay, blackBox);
  return { verdict, blackBox, replay, report: reportOf(verdict, replay, blackBox) };
}

type LegalReplay = Extract<ReplayVerdict, { readonly type: 'legal' }>;

/**
 * Runs the black-box search with help from the replayed log. The log shows which writes with an unknown
 * outcome took effect, and gives the order of operations to try first.
 */
function searchWithReplayHints(
  history: History,
  replay: LegalReplay,
  options: BlackBoxOptions,
): BlackBoxVerdict {
  const settled = resolveUnknownWrites(history, replay);
  const hint = (operation: ClientOperation): number => {
    if (operation.type === 'write') return settled.positions.get(operation.callId) ?? Infinity;
    return operation.outcome.type === 'ok' ? positionOfRead(operation.outcome.output.revision) : Infinity;
  };
  const { leaseEnds, replayed } = settled;
  const modeled = settled.history.filter((call) => !isTooLarge(call, replayed.get(call.callId)));
  return checkBlackBox(modeled, { hint, leaseEnds, replayed, ...options });
}

/**
 * Whether a write failed for its size. The replay has checked that failure. The search cannot, so it gets the
 * history without the write, and thereby checks that the write had no effect.
 */
function isTooLarge(call: ClientOperation, replayed?: OperationResponse): boolean {
  const response = call.type === 'write' && call.outcome.type === 'ok' ? call.outcome.output : replayed;
  if (response?.type !== 'failure') return false;
  const { code } = response.failure.code === 'TXN_FAILED' ? response.failure.cause : response.failure;
  return code === 'RESULT_TOO_LARGE' || code === 'TOO_MANY_OPERATIONS';
}

function verdictOf(replay: ReplayVerdict, blackBox: BlackBoxVerdict): LinearizabilityResult['verdict'] {
  if (replay.type === 'illegal') return 'illegal';
  return blackBox.type === 'illegal' ? 'contradiction' : blackBox.type;
}

function reportOf(
  verdict: LinearizabilityResult['verdict'],
  replay: ReplayVerdict,
  blackBox: BlackBoxVerdict,
): string {
  const lines: string[] = [];
  if (verdict === 'contradiction') {
    lines.push('The two checkers contradict each other: the replay accepts what the search refutes.');
  }
  if (replay.type === 'illegal') {
    lines.push(`The log contradicts ${replay.violationCount} responses:`);
    for (const { invariant, message } of replay.violations) lines.push(`  ${invariant}: ${message}`);
  }
  if (blackBox.type === 'illegal') lines.push(blackBox.refutation.report);
  if (blackBox.type === 'unknown') {
    const keys = blackBox.keys.map((key) => JSON.stringify(key)).join(', ');
    lines.push(`The search gave up on ${blackBox.operationCount} operations on ${keys}.`);
  }
  return lines.join('\n');
}
