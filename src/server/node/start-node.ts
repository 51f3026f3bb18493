/** Starts a node inside another application, from plain options. */
import { inspect } from 'node:util';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { checkArgumentCount, checkNoOptions } from '../../wire/extra-arguments.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { InitOptions, InitResult } from '../cluster/bootstrap/init-requests.ts';
import { FREE_PORT, withBoundPorts } from '../config/bound-ports.ts';
import { resolveForHost } from '../config/host-memory.ts';
import type { NodeSettingOptions } from '../config/setting-options.ts';
import type { NodeSettings } from '../config/settings.ts';
import { Deferred } from '../runtime/host/deferred.ts';
import type { Logger } from '../runtime/host/logger.ts';
import type { RunningNode } from '../node/node.ts';
import { openNode } from '../node/open-node.ts';
import type { NodeStatus } from '../../admin/status.ts';
import { checkLogOptions, openStderrLog } from './embedded-log.ts';
import { bootstrapAndAwaitReady } from './bootstrap.ts';

const INIT_OPTIONS = ['timeoutMs', 'minUptimeMs', 'access', 'signal'];

export interface NodeOptions extends NodeSettingOptions {
  /** The port for clients on 127.0.0.1; 0 takes a free one. Short for `client: '127.0.0.1:PORT'`. @default 7400 */
  readonly port?: number | undefined;
  /** Receives the log in place of standard error: a logger of pino, or `console`. */
  readonly log?: Logger | undefined;
}

export interface EmbeddedNode extends AsyncDisposable {
  readonly id: string;
  /** The URL for `connect`, such as `quorate://127.0.0.1:7400`. */
  readonly url: string;
  /** The address of the console and the HTTP API, such as `http://127.0.0.1:7400/`. */
  readonly consoleUrl: string;
  /** Resolves when the node first has a leader and has caught up. Rejects if the node fails or stops before that. */
  readonly ready: Promise<void>;
  /** Resolves with the error if the node fails, as after a failed write to its disk. It has stopped by then. */
  readonly failed: Promise<QuorateError>;
  /**
   * Bootstraps a new cluster of all nodes in `peers`, as `quorate init` does. Call it once, on any one of them, and never
   * at every start: nodes that have lost their data would bootstrap a second cluster.
   */
  init(options?: InitOptions): Promise<InitResult>;
  status(): NodeStatus;
  /** Transfers leadership, responds to open requests, and closes ports and files. It may be called more than once. */
  stop(): Promise<void>;
}

/**
 * Starts a node in this process. Without `peers`, the node is a cluster of its own, and the promise resolves when it
 * serves. With `peers`, the promise resolves when the node listens, and `ready` when it serves.
 *
 * Rejects with CONFIG_INVALID for an unknown or invalid option, and with ADDRESS_IN_USE, DATA_LOCKED, DATA_DIR_UNUSABLE,
 * WRONG_NODE, WRONG_CLUSTER, FORMAT_UNSUPPORTED, CORRUPT or RESOURCE_UNAVAILABLE. Nothing is left open then.
 */
export async function startNode(options: NodeOptions): Promise<EmbeddedNode> {
  checkArgumentCount(arguments, 1);
  if (typeof options !== 'object' || options === null) {
    const message = `startNode options must be an object, got ${inspect(options)}`;
    const hint = "for example startNode({ id: 'n1', data: './data' })";
    throw errorWithHint('CONFIG_INVALID', message, hint);
  }
  const { port, log, ...given } = options;
  checkLogOptions(log, given.logLevel);
  const values = {
    ...given,
    client: clientAddressOf(port, given.client),
    logLevel: given.logLevel ?? 'warn',
  };
  const input = { options: { name: 'the options of startNode', values, otherKeys: ['port', 'log'] } };
  const settings = resolveForHost(input);
  const node = await openNode(settings, { log: log ?? (await openStderrLog(settings)) });
  try {
    if (settings.standalone === true) await bootstrapAndAwaitReady(node);
  } catch (error) {
    await node.close();
    throw error;
  }
  return toEmbeddedNode(node, withBoundPorts(settings, node));
}

function clientAddressOf(port: number | undefined, client: string | undefined): string | undefined {
  if (port === undefined) return client;
  if (client !== undefined) {
    const hint = "specify the port in client: 'HOST:PORT'";
    throw errorWithHint('CONFIG_INVALID', 'port and client are mutually exclusive', hint);
  }
  if (Number.isInteger(port) && port >= 0 && port <= 65_535) return formatEndpoint({ ...FREE_PORT, port });
  const message = `port is ${inspect(port)} in the options of startNode; allowed: a whole number from 0 to 65535`;
  throw new QuorateError('CONFIG_INVALID', message);
}

function checkInitOptions(options: InitOptions): InitOptions {
  if (Object.prototype.toString.call(options) !== '[object Object]')
    throw invalidArgumentError(`init options must be an object, not ${inspect(options)}`);
  const unknown = Object.keys(options).find((name) => !INIT_OPTIONS.includes(name));
  if (unknown !== undefined)
    throw invalidArgumentError(`unknown option "${unknown}"; allowed: ${INIT_OPTIONS.join(', ')}`);
  const { access = '', signal } = options;
  if (typeof access !== 'string') throw invalidArgumentError('access must be the text of a rules file');
  if (signal !== undefined && typeof signal?.aborted !== 'boolean')
    throw invalidArgumentError('signal must be an AbortSignal');
  return options;
}

function toEmbeddedNode(node: RunningNode, { clientAdvertise, tls }: NodeSettings): EmbeddedNode {
  const address = formatEndpoint(clientAdvertise);
  let stopping: Promise<void> | null = null;
  const ready = new Deferred<void>();
  node.ready.then(
    () => ready.resolve(),
    (error: unknown) => ready.reject(error),
  );
  // Avoid an unhandled rejection if the application does not await `ready`.
  ready.promise.catch(() => {});
  async function stop(): Promise<void> {
    checkNoOptions(arguments[0]);
    ready.reject(new QuorateError('SHUTTING_DOWN', `${node.id} was stopped before it was ready`));
    await (stopping ??= node.stop());
  }
  return {
    id: node.id,
    url: `${tls === null ? 'quorate' : 'quorates'}://${address}`,
    consoleUrl: `${tls === null ? 'http' : 'https'}://${address}/`,
    ready: ready.promise,
    failed: node.failed,
    async init(options = {}) {
      checkArgumentCount(arguments, 1);
      return await node.init(checkInitOptions(options));
    },
    status() {
      checkNoOptions(arguments[0]);
      return node.status();
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
