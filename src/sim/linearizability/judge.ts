/**
 * Runs both linearizability checkers on one history: the black-box search, and the witness checker, which replays the
 * log. They use different information, so each checks the other. If the witness checker accepts a history, the search
 * must accept it too; otherwise one of them has a bug and neither result counts.
 *
 * The reverse is no contradiction: the log also shows errors that no client has noticed yet, such as a lost write that
 * was never read, or a stale read that an operation with an unknown outcome would explain.
 */
import { checkBlackBox } from './black-box.ts';
import type { BlackBoxOptions, Verdict } from './black-box.ts';
import type { ClientOperation, CommittedLog, History } from './history/history.ts';
import { settleUnknown } from './settle-unknown.ts';
import { positionSeenAt } from './witness/slots.ts';
import { checkWitness } from './witness/witness.ts';
import type { WitnessOptions, WitnessVerdict } from './witness/witness.ts';

export interface Judgement {
  /** Only `legal` passes. `unknown`: the search gave up. `contradiction`: the two checkers disagree. */
  readonly verdict: 'legal' | 'illegal' | 'unknown' | 'contradiction';
  readonly blackBox: Verdict;
  readonly witness: WitnessVerdict;
  /** A human-readable explanation of the failure; empty if the history is legal. */
  readonly report: string;
}

/**
 * The search's step limit (about a second) once the witness checker has found a violation. The verdict is then final,
 * and the search only adds detail to the report.
 */
const STEPS_FOR_A_REPORT = 1_000_000;

/**
 * Judges a history with both checkers. `log` must have all committed entries until after the last operation returned.
 */
export function judge(
  history: History,
  log: CommittedLog,
  options: BlackBoxOptions & WitnessOptions = {},
): Judgement {
  const witness = checkWitness(history, log, options);
  const blackBox =
    witness.type === 'legal'
      ? followWitness(history, witness, options)
      : checkBlackBox(history, { stepsMax: STEPS_FOR_A_REPORT, ...options });
  const verdict = verdictOf(witness, blackBox);
  return { verdict, blackBox, witness, report: reportOf(verdict, witness, blackBox) };
}

type Witnessed = Extract<WitnessVerdict, { readonly type: 'legal' }>;

/** Runs the search with help from the log, which settles unknown outcomes and suggests the order to try first. */
function followWitness(history: History, witness: Witnessed, options: BlackBoxOptions): Verdict {
  const settled = settleUnknown(history, witness);
  const hint = (operation: ClientOperation): number => {
    if (operation.type === 'write') return settled.positions.get(operation.callId) ?? Infinity;
    return operation.outcome.type === 'ok' ? positionSeenAt(operation.outcome.output.revision) : Infinity;
  };
  return checkBlackBox(settled.history, { hint, leaseEnds: settled.leaseEnds, ...options });
}

function verdictOf(witness: WitnessVerdict, blackBox: Verdict): Judgement['verdict'] {
  if (witness.type === 'illegal') return 'illegal';
  return blackBox.type === 'illegal' ? 'contradiction' : blackBox.type;
}

function reportOf(verdict: Judgement['verdict'], witness: WitnessVerdict, blackBox: Verdict): string {
  const lines: string[] = [];
  if (verdict === 'contradiction') {
    lines.push('The two checkers contradict each other: the witness accepts what the search refutes.');
  }
  if (witness.type === 'illegal') {
    lines.push(`The log contradicts ${witness.violationCount} answers:`);
    for (const { law, message } of witness.violations) lines.push(`  ${law}: ${message}`);
  }
  if (blackBox.type === 'illegal') lines.push(blackBox.refutation.report);
  if (blackBox.type === 'unknown') {
    const keys = blackBox.keys.map((key) => JSON.stringify(key)).join(', ');
    lines.push(`The search gave up on ${blackBox.operationCount} operations on ${keys}.`);
  }
  return lines.join('\n');
}
