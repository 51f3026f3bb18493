/**
 * Finds what would stop the next start of a running node. It reads the settings again, and calls the
 * functions that a start calls. The steps that the running node is in the way of, such as locking the data
 * directory, have variants that change nothing. A step that is added to the start needs a row in `STEPS`.
 */
import type { StartProblem } from '../../admin/status.ts';
import { messageOf } from '../../base/thrown.ts';
import { isDataLoss } from '../../storage/index.ts';
import { CLUSTER_WIDE_SETTINGS, checkListenAddress } from '../../transport/index.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import { openAuditLog } from '../access/audit/audit-log.ts';
import { NodeCertificates } from '../access/certificates/node-certificates.ts';
import { CERTS_HINT } from '../access/certificates/tls-files.ts';
import { sharedSettings } from '../cluster/members/link-options.ts';
import { checkSettingsMatchDirectory } from '../cluster/node-directory.ts';
import { listenAddressesOf } from '../config/resolve.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { Logger } from '../host/logger.ts';
import type { RunningNodeInfo } from '../host/node-host.ts';
import { isDiskLow } from '../maintenance/space/disk-thresholds.ts';
import { missingTlsError } from './node-errors.ts';
import { systemHost } from './system-host.ts';

const SILENT: Logger = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

/** Each step throws or rejects with the error that it finds. */
const STEPS: readonly ((next: NodeSettings, run: RunningNodeInfo) => Promise<unknown> | void)[] = [
  (next) => openAuditLog(next, systemHost, SILENT).then((auditLog) => auditLog.stop()),
  checkTls,
  checkAddresses,
  checkFreeSpace,
  checkDirectory,
  checkHandshake,
];

/** Never rejects. The steps run one after the other, so a disk that hangs blocks few threads. */
export async function findStartProblems(
  readSettings: () => Promise<NodeSettings>,
  run: RunningNodeInfo,
): Promise<readonly StartProblem[]> {
  const errors: unknown[] = [];
  const next = await readSettings().catch((error: unknown) => {
    errors.push(error);
    return run.settings;
  });
  for (const step of STEPS) {
    try {
      await step(next, run);
    } catch (error) {
      errors.push(error);
    }
  }
  return errors.map((error) => ({
    code: QuorateError.is(error) ? error.code : 'INTERNAL',
    message: messageOf(error),
    hint: hintOf(error, run),
  }));
}

/** Replaces the hints that assume a node that is new, or that has stopped. */
function hintOf(error: unknown, run: RunningNodeInfo): string | null {
  const hint = QuorateError.is(error) ? (error.details.hint ?? null) : null;
  if (hint === CERTS_HINT) {
    return 'Install a matching set of TLS files, or restore the previous files; no restart is required.';
  }
  if (!isDataLoss(error)) return hint;
  return run.directory()?.hasOtherVoters === true
    ? `Save a backup. If that and quorate status --check --without ${run.settings.id} succeed, restart only this node, which will resync from a quorum of its peers.`
    : 'No other node has this data: save a backup while the node is still running, and restore it.';
}

async function checkTls(
  { id, peers, tls, insecure }: NodeSettings,
  { clusterUsesTls }: RunningNodeInfo,
): Promise<void> {
  if (tls !== null) await NodeCertificates.open({ id, tls }, SILENT);
  else if (clusterUsesTls && !insecure) throw missingTlsError({ id, peers });
}

async function checkAddresses(next: NodeSettings, { settings }: RunningNodeInfo): Promise<void> {
  const ownPorts = Object.values(listenAddressesOf(settings)).map(({ port }) => port);
  for (const address of Object.values(listenAddressesOf(next))) await checkListenAddress(address, ownPorts);
}

/** The running node reports low disk space itself, so only a reserve that was raised matters here. */
async function checkFreeSpace(
  { dataDir, diskReserveBytes }: NodeSettings,
  { settings }: RunningNodeInfo,
): Promise<void> {
  if (diskReserveBytes <= settings.diskReserveBytes) return;
  const freeBytes = await new Promise<number | null>((resolve) => {
    systemHost.freeBytes(dataDir, resolve);
  });
  if (freeBytes === null || !isDiskLow(freeBytes, diskReserveBytes, false)) return;
  throw new QuorateError(
    'NO_SPACE',
    `with diskReserveBytes ${diskReserveBytes} the node would be low on disk space: ${freeBytes} bytes are free`,
  );
}

async function checkDirectory(next: NodeSettings, run: RunningNodeInfo): Promise<void> {
  const check = async (): Promise<void> =>
    await run.directory()?.checkReopening({ path: next.dataDir, nodeId: next.id });
  // A compaction can replace a file between two reads. It does not replace the same file twice.
  await check().catch((first: unknown) =>
    check().catch((second: unknown) => {
      if (messageOf(first) === messageOf(second)) throw second;
    }),
  );
  const identity = run.directory()?.identity;
  const rejection = identity === undefined ? null : checkSettingsMatchDirectory(next, identity);
  if (rejection !== null) throw rejection;
}

/** The connected peers have the present values, or they would have rejected this node. */
function checkHandshake(next: NodeSettings, { settings, hasLinks }: RunningNodeInfo): void {
  const [before, after] = [settings, next].map(
    (each): Readonly<Record<string, string>> => ({
      ...sharedSettings(each),
      tls: each.tls === null ? 'off' : 'on',
    }),
  );
  const name = [...CLUSTER_WIDE_SETTINGS, 'tls'].find((each) => before?.[each] !== after?.[each]);
  if (!hasLinks || name === undefined) return;
  const message = `${name} would be ${after?.[name]}, which conflicts with ${before?.[name]} on the other nodes`;
  const hint = 'Revert the change, or apply it to all nodes and restart them together.';
  throw errorWithHint('CONFIG_INVALID', message, hint);
}
