/** The file with the access rules. It is read again while the node runs, so rules change without a restart. */
import type { Clock } from '../../transport/index.ts';
import { AccessRules } from '../authorization/access-rules.ts';
import type { RulesSource } from '../contract/host.ts';
import type { Logger } from '../contract/logger.ts';
import { FollowedFile, RegularLooks } from './followed-files.ts';
import { readOwnFile } from './protected-file.ts';

export class RulesFile implements RulesSource {
  readonly #path: string;
  readonly #log: Logger;
  readonly #file: FollowedFile<string, AccessRules>;
  readonly #looks: RegularLooks;

  private constructor(path: string, log: Logger, file: FollowedFile<string, AccessRules>) {
    this.#path = path;
    this.#log = log;
    this.#file = file;
    this.#looks = new RegularLooks([file]);
  }

  /** Reads and parses the access rules. Rejects with RESOURCE_UNAVAILABLE or CONFIG_INVALID. */
  static async open(path: string, log: Logger): Promise<RulesFile> {
    const what = 'the access rules';
    const form = {
      what,
      read: async () => (await readOwnFile(path, what)).text,
      textOf: (text: string) => text,
      parse: (text: string) => AccessRules.parse(text, path),
    };
    return new RulesFile(path, log, await FollowedFile.open(form, log));
  }

  get rules(): AccessRules {
    return this.#file.value;
  }

  get fault(): string | null {
    return this.#file.fault;
  }

  follow(clock: Pick<Clock, 'schedule'>, changed: (rules: AccessRules) => void): void {
    this.#looks.follow(clock, ({ size }) => {
      if (size === 0) return;
      this.#log.info({ file: this.#path, digest: this.rules.digest }, 'the access rules have changed');
      changed(this.rules);
    });
  }

  stop(): void {
    this.#looks.stop();
  }
}
