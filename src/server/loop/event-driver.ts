/**
 * Drives a `NodeLoop`. Events that arrive together are handled in one call of `loop.turn`, which returns the
 * time at which the loop must run next. A timer wakes the loop at that time. Nearly every call postpones that
 * time. To avoid resetting the timer so often, the driver lets it fire early and only then sets it again.
 * If the loop runs late, the driver first tells it that the process was paused.
 */
import type { Cancel, Millis } from '../../base/clock.ts';
import type { LoopEvent } from '../contract/loop-types.ts';
import type { HostClock } from '../host/node-host.ts';
import type { StageTimer } from '../metrics/stage-timer.ts';
import type { NodeLoop } from './node-loop.ts';
import { PauseDetector } from './pause-detector.ts';

/** The longest delay of the wake-up timer. It needs a limit, because setTimeout accepts only 31 bits. */
const MAX_SLEEP_MS = 60_000;
/**
 * The least time between two samples. They need no timer, which would wake an idle node, because heartbeats
 * and election timeouts cause turns.
 */
const SAMPLE_INTERVAL_MS = 100;

export interface DriverEffects {
  readonly stages: StageTimer;
  /** Reports that the wake-up timer fired `lateMs` later than planned. */
  timerFired(lateMs: Millis, now: Millis): void;
  /** Sends the queued messages. Called at the end of every event-loop turn. */
  flush(): void;
  /** Called after a turn, for the checks and measurements that depend on time instead of an event. */
  sample(now: Millis): void;
  /** Called when the loop has thrown an error. The loop does not run again. */
  fatal(error: unknown): void;
}

export class EventDriver {
  readonly #loop: NodeLoop;
  readonly #clock: HostClock;
  readonly #effects: DriverEffects;
  readonly #pauses = new PauseDetector();
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  /**
   * When the wake-up timer will fire; infinite if it is not set. The timer may fire before `#wakeAt`, the
   * time that the loop requested.
   */
  #timerAt: Millis = Number.POSITIVE_INFINITY;
  #cancelTimer: Cancel = () => {};
  #cancelTurn: Cancel | null = null;
  #sampleAt: Millis = Number.NEGATIVE_INFINITY;
  #halted = false;

  constructor(loop: NodeLoop, clock: HostClock, effects: DriverEffects) {
    this.#loop = loop;
    this.#clock = clock;
    this.#effects = effects;
  }

  readonly post = (event: LoopEvent): void => {
    if (this.#halted) return;
    const before = this.#effects.stages.enter('step');
    try {
      this.#loop.step(event, this.#reportPauseAndGetTime());
    } catch (error) {
      return this.#haltWithError(error);
    }
    this.#effects.stages.enter(before);
    this.#scheduleTurn();
  };

  start(): void {
    this.#scheduleTurn();
  }

  get isHalted(): boolean {
    return this.#halted;
  }

  /** The loop does not run again after this call. */
  halt(): void {
    this.#halted = true;
    this.#cancelTimer();
    this.#cancelTurn?.();
  }

  /**
   * Returns the time for the next call of the loop, after it has told the loop of any pause up to that time.
   */
  #reportPauseAndGetTime(): Millis {
    const now = this.#clock.now();
    const forMs = this.#pauses.takePauseMs(now);
    if (forMs > 0) this.#loop.step({ type: 'paused', forMs }, now);
    return now;
  }

  #haltWithError(error: unknown): void {
    this.halt();
    this.#effects.fatal(error);
  }

  #scheduleTurn(): void {
    if (this.#halted) return;
    this.#cancelTurn ??= this.#clock.endOfTurn(this.#turn);
  }

  readonly #turn = (): void => {
    this.#cancelTurn?.();
    this.#cancelTurn = null;
    if (this.#halted) return;
    const before = this.#effects.stages.enter('step');
    try {
      this.#wakeAt = this.#loop.turn(this.#reportPauseAndGetTime());
      this.#pauses.expectTurnAt(this.#wakeAt);
      this.#effects.flush();
      const now = this.#clock.now();
      if (now >= this.#sampleAt && !this.#halted) {
        this.#sampleAt = now + SAMPLE_INTERVAL_MS;
        this.#effects.sample(now);
      }
      if (this.#wakeAt <= now) this.#scheduleTurn();
      else if (this.#wakeAt < this.#timerAt) this.#setTimer(now);
    } catch (error) {
      this.#haltWithError(error);
    }
    this.#effects.stages.enter(before);
  };

  #setTimer(now: Millis): void {
    if (this.#halted) return;
    this.#cancelTimer();
    this.#timerAt = Math.min(this.#wakeAt, now + MAX_SLEEP_MS);
    this.#cancelTimer = this.#clock.schedule(this.#timerAt - now, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    const now = this.#clock.now();
    this.#effects.timerFired(Math.max(0, now - this.#timerAt), now);
    this.#timerAt = Number.POSITIVE_INFINITY;
    if (this.#wakeAt <= now) this.#turn();
    else this.#setTimer(now);
  };
}
