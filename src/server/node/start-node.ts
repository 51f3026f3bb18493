/** Starts a node inside another application, from plain options. */
import { inspect } from 'node:util';

import { withLoopbackHint } from '../../admin/loopback-names.ts';
import type { NodeStatus } from '../../admin/status.ts';
import { checkArgumentCount, checkNoOptions } from '../../input/extra-arguments.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { InitOptions, InitResult } from '../cluster/bootstrap/init-requests.ts';
import { FREE_PORT, withBoundPorts } from '../config/bound-ports.ts';
import { resolveForHost } from '../config/host-memory.ts';
import type { NodeSettingOptions } from '../config/setting-options.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { Logger } from '../host/logger.ts';
import type { RunningNode } from '../node/node.ts';
import { openNode } from '../node/open-node.ts';
import { bootstrapAndAwaitReady } from './bootstrap.ts';
import { checkLogOptions, openStderrLog } from './embedded-log.ts';

const INIT_OPTIONS = ['timeoutMs', 'minUptimeMs', 'access', 'signal'];

/** Options of `startNode`: every node setting, plus `port` and `log`. */
export interface NodeOptions extends NodeSettingOptions {
  /**
   * The client port on 127.0.0.1, from 0 to 65535. With 0, the system chooses a free port, which `node.url`
   * contains. Cannot be combined with `client`.
   *
   * @defaultValue `7400`
   */
  readonly port?: number | undefined;
  /**
   * A logger, such as a pino logger or `console`. Cannot be combined with `logLevel`.
   *
   * @defaultValue JSON lines on standard error
   */
  readonly log?: Logger | undefined;
}

/** A node that runs in this process, returned by `startNode`. */
export interface EmbeddedNode extends AsyncDisposable {
  /** The node ID. */
  readonly id: string;
  /** The URL for `connect`, such as `quorate://127.0.0.1:7400`. */
  readonly url: string;
  /** The address of the console and the HTTP API, such as `http://127.0.0.1:7400/`. */
  readonly consoleUrl: string;
  /**
   * Resolves when the node first has a leader and has caught up. Rejects if the node fails or stops before
   * that.
   */
  readonly ready: Promise<void>;
  /**
   * Resolves with the error if the node fails, for example after a failed disk write. The node has already
   * stopped by then, so the application should exit or start it again.
   */
  readonly failed: Promise<QuorateError>;
  /**
   * Bootstraps a new cluster from all nodes in `peers`, as `quorate init` does. Call it once, on any one
   * node. **Do not call it on every start**, because nodes that have lost their data would bootstrap a second
   * cluster.
   *
   * @param options - The timeout and the initial access rules.
   * @throws
   * - `INIT_REJECTED` if an uninitialized node detects an existing cluster, or the cluster was bootstrapped
   *   with other access rules.
   * - `NOT_BOOTSTRAPPED` if a node is still missing or has different settings after `timeoutMs`.
   * - `TIMEOUT` if the bootstrap did not finish in time. Call `init` again to resume it.
   * - `SHUTTING_DOWN` if the node is stopping.
   */
  init(options?: InitOptions): Promise<InitResult>;
  /** Returns the status of this node, in the format of `GET /v1/status`. */
  status(): NodeStatus;
  /**
   * Shuts the node down gracefully: transfers leadership, gives clients up to 3 seconds to disconnect, and
   * closes ports and files. It may be called more than once. `await using` calls it.
   */
  stop(): Promise<void>;
}

/**
 * Starts a node in this process. Without `peers`, the node runs in standalone mode, and the call resolves
 * when it is ready. With `peers`, the call resolves when the node is listening; await `node.ready` before you
 * use it.
 *
 * The node installs no signal handlers and never exits the process, so call `stop` at shutdown and observe
 * `failed`. It shares the heap and the event loop with your application. Blocking a leader for longer than
 * the election timeout (300 ms by default) can cause a failover. If the start fails, no port or file is left
 * open.
 *
 * @param options - The node settings. `QUORATE_` environment variables and configuration files are not read.
 * @throws
 * - `CONFIG_INVALID` if an option is unknown, missing or out of range, or if Node.js is too old or lacks
 *   WebAssembly.
 * - `ADDRESS_IN_USE` or `DATA_LOCKED` if a port or the data directory is already in use.
 * - `WRONG_NODE` or `WRONG_CLUSTER` if the data directory belongs to another node or cluster.
 * - `DATA_DIR_UNUSABLE`, `FORMAT_UNSUPPORTED` or `CORRUPT` if the data directory cannot be used.
 * - `RESOURCE_UNAVAILABLE` if a required address, host name or file is not available.
 * @example
 * ```ts
 * await using node = await startNode({ id: 'n1', data: './data', port: 0 });
 * await using db = await connect(node.url);
 * ```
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
  if (Object.prototype.toString.call(options) !== '[object Object]') {
    throw invalidArgumentError(`init options must be an object, not ${inspect(options)}`);
  }
  const unknown = Object.keys(options).find((name) => !INIT_OPTIONS.includes(name));
  if (unknown !== undefined) {
    throw invalidArgumentError(`unknown option "${unknown}"; allowed: ${INIT_OPTIONS.join(', ')}`);
  }
  const { access = '', signal } = options;
  if (typeof access !== 'string') throw invalidArgumentError('access must be the text of a rules file');
  if (signal !== undefined && typeof signal?.aborted !== 'boolean') {
    throw invalidArgumentError('signal must be an AbortSignal');
  }
  return options;
}

function toEmbeddedNode(node: RunningNode, { clientAdvertise, tls }: NodeSettings): EmbeddedNode {
  const address = formatEndpoint(clientAdvertise);
  let stopping: Promise<void> | null = null;
  const ready = Promise.withResolvers<void>();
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
      return await node.init(checkInitOptions(options)).catch((error: unknown) => {
        throw withLoopbackHint(error, [node.status()]);
      });
    },
    status() {
      checkNoOptions(arguments[0]);
      return node.status();
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
