/** The file with the access rules. It is read again while the node runs, so rules change without a restart. */
import type { Clock } from '../../transport/index.ts';
import { AccessRules } from '../authorization/access-rules.ts';
import type { NodeHost, RulesSource } from '../host/node-host.ts';
import type { Logger } from '../host/logger.ts';
import { PolledFile, FilePoller } from './polled-files.ts';
import { readProtectedFile } from './protected-file.ts';

export class RulesFile implements RulesSource {
  readonly #path: string;
  readonly #log: Logger;
  readonly #file: PolledFile<string, AccessRules>;
  readonly #poller: FilePoller;

  private constructor(path: string, log: Logger, file: PolledFile<string, AccessRules>) {
    this.#path = path;
    this.#log = log;
    this.#file = file;
    this.#poller = new FilePoller([file]);
  }

  /** Reads and parses the access rules. Rejects with RESOURCE_UNAVAILABLE or CONFIG_INVALID. */
  static async open(path: string, log: Logger): Promise<RulesFile> {
    const what = 'the access rules';
    const format = {
      what,
      read: async () => (await readProtectedFile(path, what)).text,
      textOf: (text: string) => text,
      parse: (text: string) => AccessRules.parse(text, path),
    };
    return new RulesFile(path, log, await PolledFile.open(format, log));
  }

  get rules(): AccessRules {
    return this.#file.value;
  }

  get fault(): string | null {
    return this.#file.fault;
  }

  watch(clock: Pick<Clock, 'schedule'>, changed: (rules: AccessRules) => void): void {
    this.#poller.start(clock, ({ size }) => {
      if (size === 0) return;
      this.#log.info({ file: this.#path, digest: this.rules.digest }, 'the access rules have changed');
      changed(this.rules);
    });
  }

  stop(): void {
    this.#poller.stop();
  }
}

/** Calls `changed` whenever the host's access rules change, and records each version in the audit trail. */
export function watchAccessRules(
  { rules: source, audit, clock }: Pick<NodeHost, 'rules' | 'audit' | 'clock'>,
  changed: (rules: AccessRules) => void,
): void {
  if (source === undefined) return;
  const auditRules = ({ digest }: AccessRules): void =>
    audit?.record({
      audit: 'admin',
      principal: 'node',
      operation: 'accessRules',
      target: `digest ${digest}`,
      outcome: 'applied',
    });
  auditRules(source.rules);
  source.watch(clock, (rules) => {
    auditRules(rules);
    changed(rules);
  });
}
