/**
 * Answers reads from the current state machine, once the scheduler and memory allow it (answer-room.ts). A short read
 * is answered at once, and a long read is computed in steps (long-reads.ts).
 */
import type { AnyQueryResult } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Steps } from '../../kv/entry/unfinished-entry.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { ReadLevel } from '../../wire/messages/client-protocol.ts';
import { AnswerRoom } from './answer-room.ts';
import { type EntriesWaiting, LongReads } from './long-reads.ts';
import type { LoopPorts } from '../contract/loop-io.ts';
import type { ReadRequest } from '../contract/requests.ts';
import { WaitingList } from '../contract/waiting-list.ts';
import type { Micros } from '../scheduling/lane.ts';

export type ReadMachine = Pick<StateMachine, 'revision' | 'appliedIndex' | 'isUnfinished'>;

/** Computes and sends the answers to reads. `ageMs` is the maximum age of the state; -1 if it is unknown. */
export interface ReadAnswers {
  /**
   * Returns the result of the read. For a long read, returns an iterator that computes the result in steps; the result
   * reflects the state at the first step.
   */
  ask(request: ReadRequest, level: ReadLevel, ageMs: Millis): Steps<AnyQueryResult>;
  /** Sends the result to the client, and returns the cost of sending it. */
  answer(request: ReadRequest, level: ReadLevel, ageMs: Millis, result: AnyQueryResult): Micros;
  tooStale(request: ReadRequest, ageMs: Millis | null): void;
}

interface StateReadsParts {
  readonly machine: ReadMachine;
  readonly answers: ReadAnswers;
  readonly ports: Pick<LoopPorts, 'answerMemory' | 'scheduler'>;
  readonly askAgain: (request: ReadRequest, now: Millis) => void;
}

export class StateReads {
  readonly room: AnswerRoom;
  readonly #long: LongReads;
  readonly #machine: ReadMachine;
  readonly #answers: ReadAnswers;
  /**
   * Resubmits a read that had to wait. The state has aged meanwhile, so a read's staleness limit must be checked again.
   */
  readonly #askAgain: (request: ReadRequest, now: Millis) => void;
  /** Reads of a revision that is not applied yet. */
  readonly #behind = new WaitingList<ReadRequest>();

  constructor({ machine, answers, ports: { answerMemory, scheduler }, askAgain }: StateReadsParts) {
    this.#machine = machine;
    this.#answers = answers;
    const resubmit = (request: ReadRequest): void => askAgain(request, scheduler.now);
    this.room = new AnswerRoom(scheduler.reads, answerMemory, resubmit);
    this.#long = new LongReads(scheduler, resubmit);
    this.#askAgain = askAgain;
  }

  /** True while a long read is in progress. No entry may be applied then, so that the read sees a single state. */
  get holdsState(): boolean {
    return this.#long.holdsState;
  }

  answer(request: ReadRequest, level: ReadLevel, ageMs: Millis): void {
    if (request.settled) return;
    if (this.#machine.revision < request.minRevision) return this.#behind.push(request);
    if (this.#machine.isUnfinished || !this.#hasRoom(request)) return this.room.wait(request);
    const work = this.#answers.ask(request, level, ageMs);
    const answer = (result: AnyQueryResult): Micros => this.#answers.answer(request, level, ageMs, result);
    if ('next' in work) this.#long.take({ request, work, answer });
    else answer(work);
  }

  /**
   * Whether the read may be answered now. A long read (one computed over several event-loop turns) that leaves its
   * queue is exempt from the budget of the lane `reads`: it runs in the lane `longReads`.
   */
  #hasRoom(request: ReadRequest): boolean {
    return this.#long.isOpen ? !this.room.waitsFor(request) : this.room.has(request);
  }

  /** Continues long reads. Called at the end of each event-loop turn, after all other work. */
  turnLong(now: Millis, entries: EntriesWaiting): void {
    if (this.#machine.isUnfinished) return;
    this.#long.turn(now, entries);
  }

  /** Resubmits the reads whose `minRevision` has been reached. Called after entries were applied. */
  applied(now: Millis): void {
    if (this.#behind.length === 0) return;
    const { revision } = this.#machine;
    for (const request of this.#behind.takeAll()) {
      if (request.minRevision > revision) this.#behind.push(request);
      else this.#askAgain(request, now);
    }
  }
}
