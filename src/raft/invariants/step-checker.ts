import { invariant } from '../../base/assert.ts';
import type { RaftOutput } from '../contract/io.ts';
import type { RaftState } from '../state/raft-state.ts';
import { checkCheapStateInvariants, checkExpensiveStateInvariants } from './state-invariants.ts';
import {
  captureState,
  checkCommitIsOnQuorum,
  checkTransition,
  type PreviousState,
} from './transition-invariants.ts';

/** Checks the whole state of a node after each step. Only tests and the simulator create one. */
export class StepChecker {
  readonly #core: RaftState;
  #before: PreviousState;

  constructor(core: RaftState) {
    this.#core = core;
    this.#before = captureState(core);
  }

  beforeStep(): void {
    this.#before = captureState(this.#core);
  }

  afterStep(): void {
    const core = this.#core;
    checkTransition(this.#before, core);
    checkCheapStateInvariants(core);
    if (core.options.checkInvariants !== 'all') return;
    checkExpensiveStateInvariants(core);
    checkCommitIsOnQuorum(this.#before, core);
  }

  /** Checks a drain that `needsDrain` has called unnecessary. An empty one changes no state. */
  checkSkippedDrain(drain: () => RaftOutput): void {
    const { wakeAt: _, ...output } = drain();
    invariant(Object.values(output).every(isEmpty), 'a skipped drain must be empty');
  }

  /** Otherwise the caller would drain in an endless loop. */
  afterDrain(hasMoreOutput: boolean): void {
    invariant(!hasMoreOutput, 'a drain must leave no output');
  }
}

function isEmpty(field: unknown): boolean {
  return field === null || (Array.isArray(field) && field.length === 0);
}
