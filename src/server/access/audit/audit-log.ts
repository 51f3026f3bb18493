/** The audit log of a node. It is written to a dedicated file, or else to the node's logger. */
import type { NodeSettings } from '../../config/settings.ts';
import type { AuditRecord, AuditSink } from '../../host/audit.ts';
import type { Logger } from '../../host/logger.ts';
import type { NodeHost } from '../../host/node-host.ts';
import { AuditFile } from './audit-file.ts';
import { RejectionRateLimiter } from './rejection-rate-limiter.ts';

/**
 * Opens the audit log. Records go to `auditFile`, or to `log` if no file is set. Write errors of the file are
 * also reported to `log`. Rejects with RESOURCE_UNAVAILABLE if the file cannot be written.
 */
export async function openAuditLog(
  { id, auditFile }: Pick<NodeSettings, 'id' | 'auditFile'>,
  { clock, wallNow = () => 0 }: Pick<NodeHost, 'clock' | 'wallNow'>,
  log: Logger,
): Promise<AuditSink> {
  if (auditFile === null) return new AuditLog(clock, (record) => log.info(record, 'audit'), null);
  const file = await AuditFile.open(auditFile, { clock, wallNow, log, node: id });
  return new AuditLog(clock, (record) => file.write(record), file);
}

class AuditLog implements AuditSink {
  readonly #write: (record: AuditRecord) => void;
  readonly #file: AuditFile | null;
  readonly #rejections: RejectionRateLimiter;

  constructor(clock: NodeHost['clock'], write: (record: AuditRecord) => void, file: AuditFile | null) {
    this.#write = write;
    this.#file = file;
    this.#rejections = new RejectionRateLimiter(clock, write);
  }

  get dropped(): number {
    return this.#file?.dropped ?? 0;
  }

  get adminWaitingBytes(): number | null {
    return this.#file?.adminWaitingBytes ?? null;
  }

  record(record: AuditRecord): void {
    if (record.audit === 'rejected') this.#rejections.add(record);
    else this.#write(record);
  }

  async stop(): Promise<void> {
    this.#rejections.endInterval();
    await this.#file?.stop();
  }
}
