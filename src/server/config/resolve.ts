/**
 * Resolves the settings of a node: fills in defaults, validates each value, and checks that the values are consistent.
 */
import { readFile } from 'node:fs/promises';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { QuorateError } from '../../wire/errors.ts';
import { isLoopback } from '../../wire/names/networks.ts';
import type { HostPort, NodeLimits, NodeSettings, PeerAddress } from './settings.ts';
import { GivenSettings } from './sources.ts';
import type { EffectiveSetting, SettingsFile, SettingsInput, Source } from './sources.ts';
import { textOfFile } from './file-text.ts';
import { sharesOf } from './memory-shares.ts';
import * as memory from './memory.ts';
import * as table from './table.ts';
import { AUDIT_FILE, AUDIT_WRITES } from './audit.ts';
import { ACCESS_RULES, ACCESS_TOKENS, TLS } from './tls.ts';

export interface ResolvedSettings {
  readonly settings: NodeSettings;
  /** Where each value comes from, by key. */
  readonly sources: Readonly<Record<string, Source>>;
}

/** The size of a request without key and value. */
const REQUEST_OVERHEAD_BYTES = 512;

/** Validates the given settings and fills in defaults. Throws CONFIG_INVALID with the key, value and allowed range. */
export function resolveSettings(input: SettingsInput): ResolvedSettings {
  const given = new GivenSettings(input);
  const id = given.require(table.ID);
  const dataDir = given.require(table.DATA);
  const clusterName = given.require(table.CLUSTER);
  const peers = given.require(table.PEERS);
  const own = ownAddress(id, peers);
  const clientListen = given.require(table.CLIENT);
  const { memoryBytes = Infinity } = input;
  const settings: NodeSettings = {
    id,
    dataDir,
    clusterName,
    peers,
    clientListen,
    peerListen: given.take(table.PEER) ?? own,
    clientAdvertise: given.take(table.ADVERTISE) ?? reachable(clientListen, own),
    insecure: given.require(table.INSECURE),
    tls: given.take(TLS) ?? null,
    accessTokens: given.take(ACCESS_TOKENS) ?? null,
    accessRules: given.take(ACCESS_RULES) ?? null,
    auditFile: given.take(AUDIT_FILE) ?? null,
    auditWrites: given.require(AUDIT_WRITES),
    heartbeatMs: given.require(table.HEARTBEAT_MS),
    electionTimeoutMinMs: given.require(table.ELECTION_TIMEOUT_MIN_MS),
    electionTimeoutMaxMs: given.require(table.ELECTION_TIMEOUT_MAX_MS),
    limits: limitsOf(given, memoryBytes),
    diskReserveBytes: given.require(table.DISK_RESERVE_BYTES),
    memoryBytes,
    memoryBudgetBytes: given.take(memory.MEMORY_BUDGET_BYTES) ?? memory.memoryBudgetFor(memoryBytes),
    history: {
      keptMs: given.require(table.HISTORY_KEPT_MS),
      keptRevisions: given.require(table.HISTORY_KEPT_REVISIONS),
      keptBytes: given.require(table.HISTORY_KEPT_BYTES),
    },
    snapshotLogBytes: given.require(table.SNAPSHOT_LOG_BYTES),
    allowedOrigins: given.require(table.ALLOWED_ORIGINS),
    allowedHosts: given.require(table.ALLOWED_HOSTS),
    trustedProxies: given.require(table.TRUSTED_PROXIES),
    logLevel: given.require(table.LOG_LEVEL),
    drills: given.require(table.DRILLS),
  };
  checkTogether(settings);
  return {
    settings,
    sources: Object.fromEntries(table.SETTINGS.map(({ key }) => [key, given.sourceOf(key)])),
  };
}

/** Returns every setting with its value, even if a required one is missing. For `config print`. */
export function explainSettings(input: SettingsInput): readonly EffectiveSetting[] {
  const given = new GivenSettings(input);
  return table.SETTINGS.map((row) => given.effective(row));
}

/**
 * Reads the configuration file. Rejects with RESOURCE_UNAVAILABLE if it is unreadable, empty or cut off, because another
 * program may still be writing it. Rejects with CONFIG_INVALID for other syntax errors.
 */
export async function readSettingsFile(path: string): Promise<SettingsFile> {
  const text = await readFile(path).then(textOfFile, (cause: unknown) => {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new QuorateError('RESOURCE_UNAVAILABLE', `the configuration file cannot be read: ${why}`, {
      cause,
    });
  });
  try {
    return { path, content: JSON.parse(text) };
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const message = `${path}${lineOf(text, why)} is not JSON: ${why}`;
    if (isCutOff(text)) {
      const hint = 'the file is empty, or ends before its last "}"';
      throw new QuorateError('RESOURCE_UNAVAILABLE', message, { cause, details: { hint } });
    }
    throw new QuorateError('CONFIG_INVALID', message, {
      cause,
      details: { hint: 'no comma after the last entry; a comment is a key that begins with "//"' },
    });
  }
}

/** Returns true if a JSON text is empty, or opens more objects than it closes. */
function isCutOff(text: string): boolean {
  return text.trim() === '' || text.split('{').length > text.split('}').length;
}

/**
 * Returns `:LINE` for a JSON syntax error, or '' if the line is unknown. Node 20 reports at most a character offset.
 */
function lineOf(text: string, why: string): string {
  const position = /at position (\d+)/u.exec(why)?.[1];
  return position === undefined ? '' : `:${text.slice(0, Number(position)).split('\n').length}`;
}

function ownAddress(id: string, peers: readonly PeerAddress[]): HostPort {
  const own = peers.find((peer) => peer.id === id);
  if (own !== undefined) return own.address;
  const ids = peers.map((peer) => peer.id).join(', ');
  throw invalid(`peers does not name this node: id is "${id}", peers has ${ids}`, {
    hint: `add ${id}=HOST:7401 to peers, the same list on every node`,
  });
}

/**
 * Returns the client address to advertise. A wildcard host such as 0.0.0.0 cannot be dialled, so it is replaced with
 * the host of this node's peer address.
 */
function reachable(listen: HostPort, own: HostPort): HostPort {
  return listen.host === '0.0.0.0' || listen.host === '::' ? { host: own.host, port: listen.port } : listen;
}

function limitsOf(given: GivenSettings, memoryBytes: number): NodeLimits {
  return {
    keyBytesMax: given.require(table.KEY_BYTES_MAX),
    valueBytesMax: given.require(table.VALUE_BYTES_MAX),
    requestBytesMax: given.require(table.REQUEST_BYTES_MAX),
    pageRecordsMax: given.require(table.PAGE_RECORDS_MAX),
    pageBytesMax: given.require(table.PAGE_BYTES_MAX),
    connectionsMax: given.require(table.CONNECTIONS_MAX),
    inFlightPerConnectionMax: given.require(table.IN_FLIGHT_PER_CONNECTION_MAX),
    watchesPerConnectionMax: given.require(table.WATCHES_PER_CONNECTION_MAX),
    clientMemoryBytes: given.take(memory.CLIENT_MEMORY_BYTES) ?? memory.clientMemoryFor(memoryBytes),
    callerWeights: given.require(table.CALLER_WEIGHTS),
  };
}

function checkTogether(settings: NodeSettings): void {
  const { clientListen, peerListen, insecure, limits, tls = null, accessTokens = null } = settings;
  const { heartbeatMs, electionTimeoutMinMs: minMs, electionTimeoutMaxMs: maxMs } = settings;
  if (insecure && tls !== null) {
    throw invalid('insecure and tls exclude each other', {
      hint: 'leave one of them out',
    });
  }
  // Tokens require TLS, because anyone who can read unencrypted traffic could steal a token.
  if (accessTokens !== null && tls === null)
    throw invalid('accessTokens needs tls, because a token is a secret');
  if (tls === null) refuseOpenPorts(settings);
  if (formatEndpoint(clientListen) === formatEndpoint(peerListen)) {
    throw invalid(`client and peer are both ${formatEndpoint(clientListen)}; each needs a port of its own`);
  }
  // The election timeout must span at least three heartbeats, so that one lost heartbeat does not cause an election.
  if (minMs < 3 * heartbeatMs) {
    throw invalid(
      `electionTimeoutMinMs is ${minMs} with heartbeatMs ${heartbeatMs}; allowed: 3 heartbeats (${3 * heartbeatMs}) or more`,
    );
  }
  // Nodes choose a random election timeout between the two bounds. If the range were too narrow, several nodes would
  // become candidates at the same time again and again.
  if (maxMs < minMs + heartbeatMs) {
    throw invalid(
      `electionTimeoutMaxMs is ${maxMs} with electionTimeoutMinMs ${minMs}; ` +
        `allowed: that plus a heartbeat (${minMs + heartbeatMs}) or more`,
    );
  }
  const least = limits.keyBytesMax + limits.valueBytesMax + REQUEST_OVERHEAD_BYTES;
  if (limits.requestBytesMax < least) {
    throw invalid(
      `requestBytesMax is ${limits.requestBytesMax}; allowed: ${least} or more, so that the largest key and value fit`,
    );
  }
  // The largest request must fit into the memory for requests. Otherwise the node would always refuse it, or disconnect
  // the client before the request has arrived completely.
  const most = Math.min(sharesOf(settings.memoryBytes).requests, memory.untakenBytesMax(limits));
  if (limits.requestBytesMax > most) {
    throw invalid(
      `requestBytesMax is ${limits.requestBytesMax}; allowed: ${most} or less, with ${settings.memoryBytes} bytes of memory and clientMemoryBytes ${limits.clientMemoryBytes}`,
    );
  }
}

/** Throws CONFIG_INVALID if a port listens beyond loopback and `insecure` is not set. Call it only if TLS is off. */
export function refuseOpenPorts({
  insecure,
  clientListen,
  peerListen,
}: Pick<NodeSettings, 'insecure' | 'clientListen' | 'peerListen'>): void {
  if (insecure) return;
  refuseOpenAddress('client', clientListen);
  refuseOpenAddress('peer', peerListen);
}

function refuseOpenAddress(key: string, address: HostPort): void {
  if (isLoopback(address.host)) return;
  throw invalid(`${key} is ${formatEndpoint(address)}, which other machines can reach, and there is no TLS`, {
    hint:
      'use TLS (quorate certs makes the certificates, --tls DIR), or listen on 127.0.0.1; ' +
      '--insecure allows it in a network where every machine is trusted',
  });
}

function invalid(message: string, details: { readonly hint?: string } = {}): QuorateError {
  return new QuorateError('CONFIG_INVALID', message, { details });
}
