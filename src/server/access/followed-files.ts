/**
 * Polls files while the node runs, so that a change needs no restart. A file may be read while it is being written, so
 * new content is used only after two polls in a row have returned it.
 */
import type { Cancel, Clock } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Logger } from '../contract/logger.ts';

const LOOK_EVERY_MS = 1_000;
/** The shorter polling interval that is used while a file is changing. */
const LOOK_AGAIN_MS = 200;

/** Describes how to read and parse a file, or several files that belong together. */
export interface FileForm<Content, Value> {
  /** What the file contains, as a plural noun for log messages: `the access rules`. */
  readonly what: string;
  /** Rejects if the file cannot be read. */
  readonly read: () => Promise<Content>;
  /** Converts the content to a string, which is compared to detect changes. */
  readonly textOf: (content: Content) => string;
  /** Parses the content of the file. Throws if the content is invalid. */
  readonly parse: (content: Content) => Value;
}

type Look = 'same' | 'changing' | 'changed';

export class FollowedFile<Content, Value> {
  readonly #form: FileForm<Content, Value>;
  readonly #log: Logger;
  #text: string;
  #value: Value;
  /**
   * New file content that the previous poll has read; null if that poll found no change. New content is used only if
   * the next poll reads the same text, because the file may be partly written.
   */
  #seen: string | null = null;
  #fault: string | null = null;

  private constructor(form: FileForm<Content, Value>, log: Logger, content: Content) {
    this.#form = form;
    this.#log = log;
    this.#text = form.textOf(content);
    this.#value = form.parse(content);
  }

  /**
   * Reads the file for the first time. Rejects if the file cannot be read or its content is invalid. Invalid content
   * without a line break at its end may be half-written, so the error is then RESOURCE_UNAVAILABLE.
   */
  static async open<Content, Value>(
    form: FileForm<Content, Value>,
    log: Logger,
  ): Promise<FollowedFile<Content, Value>> {
    const content = await form.read();
    try {
      return new FollowedFile(form, log, content);
    } catch (cause) {
      if (!QuorateError.is(cause) || form.textOf(content).endsWith('\n')) throw cause;
      throw new QuorateError('RESOURCE_UNAVAILABLE', cause.message, { cause, details: cause.details });
    }
  }

  /** The parsed value of the last valid content of the file. */
  get value(): Value {
    return this.#value;
  }

  /** The reason why the file cannot be read or parsed at present; null if the file is valid. */
  get fault(): string | null {
    return this.#fault;
  }

  /**
   * Polls the file once. If it is unreadable or invalid, the previous value stays in use and the reason is logged once.
   */
  async look(): Promise<Look> {
    try {
      const content = await this.#form.read();
      const text = this.#form.textOf(content);
      const isSeen = text === this.#seen;
      this.#seen = text === this.#text ? null : text;
      if (text !== this.#text && !isSeen) return 'changing';
      if (text !== this.#text) this.#value = this.#form.parse(content);
      this.#fault = null;
      if (text === this.#text) return 'same';
      this.#text = text;
      return 'changed';
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const { what } = this.#form;
      if (reason !== this.#fault) this.#log.warn({ reason }, `${what} were not reloaded: ${reason}`);
      this.#fault = reason;
      return 'same';
    }
  }
}

/** Polls a set of files for changes, from `follow` until `stop`. */
export class RegularLooks {
  readonly #files: readonly Pick<FollowedFile<unknown, unknown>, 'look'>[];
  #isFollowing = false;
  #cancelLook: Cancel = () => {};

  constructor(files: readonly Pick<FollowedFile<unknown, unknown>, 'look'>[]) {
    this.#files = files;
  }

  /** Starts polling. `looked` is called after each round, with the files that have changed. */
  follow(clock: Pick<Clock, 'schedule'>, looked: (changed: ReadonlySet<unknown>) => void): void {
    this.#isFollowing = true;
    const look = async (): Promise<void> => {
      const changed = new Set<unknown>();
      let isChanging = false;
      for (const file of this.#files) {
        const found = await file.look();
        if (found === 'changed') changed.add(file);
        isChanging ||= found === 'changing';
      }
      if (!this.#isFollowing) return;
      looked(changed);
      lookIn(isChanging ? LOOK_AGAIN_MS : LOOK_EVERY_MS);
    };
    const lookIn = (ms: number): void => {
      this.#cancelLook = clock.schedule(ms, () => void look());
    };
    lookIn(LOOK_EVERY_MS);
  }

  stop(): void {
    this.#isFollowing = false;
    this.#cancelLook();
  }
}
