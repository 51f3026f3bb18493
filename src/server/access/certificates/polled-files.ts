/**
 * Polls files while the node runs, so that a change needs no restart. A file may be read while it is being
 * written, so new content is used only after two polls in a row have returned it. Unlike `fs.watch`, polling
 * also works for links, mounts and replaced files.
 */
import type { Cancel, Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/thrown.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { Logger } from '../../host/logger.ts';

const POLL_INTERVAL_MS = 1_000;
/** The shorter polling interval that is used while a file is changing. */
const FAST_POLL_INTERVAL_MS = 200;

/** Describes how to read and parse a file, or several files that belong together. */
export interface FileFormat<Content, Value> {
  /** What the file contains, as a plural noun for log messages: `the access rules`. */
  readonly what: string;
  /** Rejects if the file cannot be read. */
  readonly read: () => Promise<Content>;
  /** Converts the content to a string, which is compared to detect changes. */
  readonly textOf: (content: Content) => string;
  /** Parses the content of the file. Throws if the content is invalid. */
  readonly parse: (content: Content) => Value;
}

type PollResult = 'same' | 'changing' | 'changed';

export class PolledFile<Content, Value> {
  readonly #format: FileFormat<Content, Value>;
  readonly #log: Logger;
  #text: string;
  #value: Value;
  /**
   * New file content that the previous poll has read; null if that poll found no change. New content is used
   * only if the next poll reads the same text, because the file may be partly written.
   */
  #pendingText: string | null = null;
  #fault: string | null = null;

  private constructor(format: FileFormat<Content, Value>, log: Logger, content: Content) {
    this.#format = format;
    this.#log = log;
    this.#text = format.textOf(content);
    this.#value = format.parse(content);
  }

  /**
   * Reads the file for the first time. Rejects if the file cannot be read or its content is invalid. Invalid
   * content without a line break at its end may be half-written, so the error is then RESOURCE_UNAVAILABLE.
   */
  static async open<Content, Value>(
    format: FileFormat<Content, Value>,
    log: Logger,
  ): Promise<PolledFile<Content, Value>> {
    const content = await format.read();
    try {
      return new PolledFile(format, log, content);
    } catch (cause) {
      if (!QuorateError.is(cause) || format.textOf(content).endsWith('\n')) throw cause;
      throw new QuorateError('RESOURCE_UNAVAILABLE', cause.message, { cause, details: cause.details });
    }
  }

  /** The parsed value of the last valid content of the file. */
  get value(): Value {
    return this.#value;
  }

  /**
   * Polls the file once. If it is unreadable or invalid, the previous value stays in use and the reason is
   * logged once.
   */
  async poll(): Promise<PollResult> {
    try {
      const content = await this.#format.read();
      const text = this.#format.textOf(content);
      const isStable = text === this.#pendingText;
      this.#pendingText = text === this.#text ? null : text;
      if (text !== this.#text && !isStable) return 'changing';
      if (text !== this.#text) this.#value = this.#format.parse(content);
      this.#fault = null;
      if (text === this.#text) return 'same';
      this.#text = text;
      return 'changed';
    } catch (error) {
      const reason = messageOf(error);
      const { what } = this.#format;
      if (reason !== this.#fault) this.#log.warn({ reason }, `failed to reload ${what}: ${reason}`);
      this.#fault = reason;
      return 'same';
    }
  }
}

/** Polls a set of files for changes, from `start` until `stop`. */
export class FilePoller {
  readonly #files: readonly Pick<PolledFile<unknown, unknown>, 'poll'>[];
  #isRunning = false;
  #cancelPoll: Cancel = () => {};

  constructor(files: readonly Pick<PolledFile<unknown, unknown>, 'poll'>[]) {
    this.#files = files;
  }

  /** Starts polling. `onPolled` is called after each round, with the files that have changed. */
  start(clock: Pick<Clock, 'schedule'>, onPolled: (changed: ReadonlySet<unknown>) => void): void {
    this.#isRunning = true;
    const poll = async (): Promise<void> => {
      const changed = new Set<unknown>();
      let isChanging = false;
      for (const file of this.#files) {
        const found = await file.poll();
        if (found === 'changed') changed.add(file);
        isChanging ||= found === 'changing';
      }
      if (!this.#isRunning) return;
      onPolled(changed);
      pollIn(isChanging ? FAST_POLL_INTERVAL_MS : POLL_INTERVAL_MS);
    };
    const pollIn = (ms: number): void => {
      this.#cancelPoll = clock.schedule(ms, () => void poll());
    };
    pollIn(POLL_INTERVAL_MS);
  }

  stop(): void {
    this.#isRunning = false;
    this.#cancelPoll();
  }
}
