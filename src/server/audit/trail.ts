/** The audit trail of a node. It is written to a dedicated file, or else to the node's logger. */
import type { NodeSettings } from '../config/settings.ts';
import type { Audit, AuditRecord } from '../contract/audit.ts';
import type { NodeHost } from '../contract/host.ts';
import type { Logger } from '../contract/logger.ts';
import { AuditFile } from './audit-file.ts';
import { RefusalLimit } from './refusal-limit.ts';

/**
 * Opens the audit trail. Records go to `auditFile`, or to `log` if no file is set. Write errors of the file are also
 * reported to `log`. Rejects with RESOURCE_UNAVAILABLE if the file cannot be written.
 */
export async function openAuditTrail(
  { id, auditFile = null }: Pick<NodeSettings, 'id' | 'auditFile'>,
  { clock, wallNow = () => 0 }: Pick<NodeHost, 'clock' | 'wallNow'>,
  log: Logger,
): Promise<Audit> {
  if (auditFile === null) return new AuditTrail(clock, (record) => log.info(record, 'audit'), null);
  const file = await AuditFile.open(auditFile, { clock, wallNow, log, node: id });
  return new AuditTrail(clock, (record) => file.write(record), file);
}

class AuditTrail implements Audit {
  readonly #write: (record: AuditRecord) => void;
  readonly #file: AuditFile | null;
  readonly #refusals: RefusalLimit;

  constructor(clock: NodeHost['clock'], write: (record: AuditRecord) => void, file: AuditFile | null) {
    this.#write = write;
    this.#file = file;
    this.#refusals = new RefusalLimit(clock, write);
  }

  get dropped(): number {
    return this.#file?.dropped ?? 0;
  }

  get adminWaitingBytes(): number | null {
    return this.#file?.adminWaitingBytes ?? null;
  }

  record(record: AuditRecord): void {
    if (record.audit === 'refused') this.#refusals.take(record);
    else this.#write(record);
  }

  async stop(): Promise<void> {
    this.#refusals.end();
    await this.#file?.stop();
  }
}
