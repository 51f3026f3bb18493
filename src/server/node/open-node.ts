import { findMisleadingPath } from '../../base/misleading-text.ts';
import { MIN_NODEJS_VERSION } from '../../base/nodejs-version.ts';
import { systemClock } from '../../base/system-clock.ts';
import { messageOf } from '../../base/thrown.ts';
import { checkNodejsVersion } from '../../input/check-nodejs-version.ts';
import { checkWebAssembly, recordNodeStart } from '../../storage/index.ts';
import { findBrokenHooks } from '../../transport/index.ts';
import { openAuditLog } from '../access/audit/audit-log.ts';
import { NodeCertificates } from '../access/certificates/node-certificates.ts';
import { withFaults } from '../admin/faults.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { Logger } from '../host/logger.ts';
import { type NodeHost } from '../host/node-host.ts';
import { findStartProblems } from './next-start.ts';
import { RunningNode } from './node.ts';
import { createTlsHost, systemHost } from './system-host.ts';

export interface OpenOptions {
  readonly log: Logger;
  /** @default this machine */
  readonly host?: NodeHost;
  /**
   * Returns the settings that the next start would have, or rejects as it would.
   * @default the same settings
   */
  readonly readNextSettings?: () => Promise<NodeSettings>;
}

/**
 * Starts a node, and resolves once it listens on its ports. The node's `ready` promise resolves once it
 * serves. `quorate start`, `startNode` and `startTestCluster` all start their nodes here.
 *
 * Rejects with ADDRESS_IN_USE, DATA_LOCKED, DATA_DIR_UNUSABLE, WRONG_NODE, WRONG_CLUSTER, FORMAT_UNSUPPORTED
 * or CORRUPT. Rejects with CONFIG_INVALID if the configured peers differ from the cluster's initial members,
 * if a certificate is wrong, or if Node.js is too old or lacks WebAssembly. Rejects with RESOURCE_UNAVAILABLE
 * if an address, a host name or a file is not usable yet; call it again later. After a rejection nothing is
 * left open.
 *
 * If the disk has too little free space, this function resolves and the node waits for space. Errors in the
 * rest of the start are then reported through the node's `failed` promise.
 */
export async function openNode(settings: NodeSettings, options: OpenOptions): Promise<RunningNode> {
  const { log } = options;
  checkNodejsVersion(process.versions.node);
  // A new directory needs no WebAssembly, but the node could not restart.
  checkWebAssembly();
  warnIfPathMisleads(settings, log);
  const audit = await openAuditLog(settings, options.host ?? systemHost, log);
  const machine = options.host ?? (await openMachineHost(settings, options));
  const host = { ...machine, audit };
  const node = new RunningNode(settings, log, settings.drills ? withFaults(host, settings, log) : host);
  await node.open();
  for (const { message, hint } of node.loopbackNames) log.warn({ hint }, message);
  return node;
}

/** Such a path is accepted only because the data is there already, which may be a mistake of an earlier start. */
function warnIfPathMisleads({ dataDir }: NodeSettings, log: Logger): void {
  const problem = findMisleadingPath(dataDir);
  if (problem === null) return;
  const hint = 'if that is a mistake, stop the node, move the directory, and correct the setting';
  log.warn({ dataDir, hint }, `the path of the data directory ${problem}`);
}

async function openMachineHost(
  settings: NodeSettings,
  { log, readNextSettings = () => Promise.resolve(settings) }: OpenOptions,
): Promise<NodeHost> {
  const { id, tls } = settings;
  const host = tls === null ? systemHost : createTlsHost(await NodeCertificates.open({ id, tls }, log));
  return {
    ...host,
    brokenHooks: await checkHooks(log),
    recordNodeStart: (dataDir) => recordNodeStart(dataDir, Date.now()),
    findStartProblems: (run) => findStartProblems(readNextSettings, run),
  };
}

/** Only warns, because a node still serves most clients without its hooks (docs/internals/node-apis.md). */
async function checkHooks(log: Logger): Promise<readonly string[]> {
  try {
    const broken = await findBrokenHooks(systemClock);
    if (broken.length > 0) {
      log.warn(
        { nodejs: process.versions.node, broken: broken.join(', ') },
        `some Node.js hooks do not work in this version: upgrade Quorate, or use an earlier release of Node.js, but at least ${MIN_NODEJS_VERSION}`,
      );
    }
    return broken;
  } catch (error) {
    log.warn({ reason: messageOf(error) }, 'skipped the Node.js hook check: cannot connect to 127.0.0.1');
    return [];
  }
}
