/** Keeps the recent lines of the node's logger, so that a console that is opened later can show them. */

import type { NodeEvent } from '../../admin/activity.ts';
import type { Millis } from '../../base/clock.ts';
import type { Logger } from '../host/logger.ts';

/**
 * The number of log lines that are kept for the console; together they need at most 50 KB. They usually cover
 * an hour or more: a failover logs about ten lines, and a persistent problem logs two warnings a minute.
 */
const MAX_EVENTS = 256;

export class NodeEvents {
  readonly #events: NodeEvent[] = [];
  readonly #problems = new Map<string, number>();

  /** The number of warnings and errors with an error code, by code. */
  get problems(): ReadonlyMap<string, number> {
    return this.#problems;
  }

  /** Returns a logger that also stores the events. `uptimeMs` is the time since the node was started. */
  wrapLogger(log: Logger, uptimeMs: () => Millis): Logger {
    const recordAt =
      (level: NodeEvent['level']) =>
      (data: object, message: string): void => {
        this.#add({ atMs: uptimeMs(), level, message, about: scalarFields(data) });
        log[level](data, message);
      };
    return {
      error: recordAt('error'),
      warn: recordAt('warn'),
      info: recordAt('info'),
      debug: (data, message) => log.debug(data, message),
      trace: (data, message) => log.trace?.(data, message),
      isLevelEnabled: (level) => log.isLevelEnabled?.(level) ?? false,
    };
  }

  #add(event: NodeEvent): void {
    const { code } = event.about;
    if (typeof code === 'string') this.#problems.set(code, (this.#problems.get(code) ?? 0) + 1);
    if (this.#events.length === MAX_EVENTS) this.#events.shift();
    this.#events.push(event);
  }

  /** Returns the events from `fromMs` on, but before `untilMs`. */
  between(fromMs: Millis, untilMs: Millis): readonly NodeEvent[] {
    return this.#events.filter(({ atMs }) => atMs >= fromMs && atMs < untilMs);
  }
}

/**
 * Returns the string and number fields of a log line. Error objects are left out, because they may contain
 * anything.
 */
function scalarFields(data: object): NodeEvent['about'] {
  const about: Record<string, string | number> = {};
  for (const [name, value] of Object.entries(data)) if (isScalar(value)) about[name] = value;
  return about;
}

function isScalar(value: unknown): value is string | number {
  return typeof value === 'string' || typeof value === 'number';
}
