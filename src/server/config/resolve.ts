/**
 * Resolves the settings of a node: fills in defaults, validates each value, and checks that the values are
 * consistent.
 */
import { readFile } from 'node:fs/promises';

import { findMisleadingPath } from '../../base/misleading-text.ts';
import { messageOf } from '../../base/thrown.ts';
import { rejectWrongFileKind } from '../../input/file-kinds.ts';
import { JsonError, parseStrictJson } from '../../input/strict-json.ts';
import { decodeTextFile } from '../../input/text-file.ts';
import { errorWithHint, QuorateError, wrapError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { isLoopback } from '../../wire/names/networks.ts';
import { DEFAULT_HISTORY } from '../../wire/node-defaults.ts';
import { computeMemoryAllocation } from './memory-allocation.ts';
import * as memory from './memory-limits.ts';
import { SETTINGS } from './setting-definitions.ts';
import type { HostPort, PeerAddress } from './setting-kinds.ts';
import { LIMIT_KEYS, type NodeLimits, type NodeSettings, PLAIN_KEYS } from './settings.ts';
import type { EffectiveSetting, SettingsFile, SettingsInput } from './sources.ts';
import { UserSettings } from './sources.ts';
import { dockerImageOf, singleNodeHint } from './start-hints.ts';

const STANDALONE_ID = 'n1';
const STANDALONE_CLUSTER = 'standalone';
/**
 * Lists of members and restores need a peer address for every node. A standalone node does not listen on it.
 */
const STANDALONE_PEER: HostPort = { host: '127.0.0.1', port: 7401 };

/**
 * Validates the given settings and fills in defaults. Throws CONFIG_INVALID with the key, value and allowed
 * range.
 */
export function resolveSettings(input: SettingsInput): NodeSettings {
  const given = new UserSettings(input);
  const { env = {}, memoryBytes = Infinity, heapBytes = Infinity } = input;
  const clientListen = given.require('client');
  const needsInsecure = !isLoopback(clientListen.host) && given.get('tls') === undefined;
  const advice = given.get('peers') === undefined ? `\n${singleNodeHint(env, needsInsecure)}` : '';
  const id = given.require('standalone') ? (given.get('id') ?? STANDALONE_ID) : given.require('id', advice);
  const dataDir = given.require('data');
  const standalone = isStandalone(given, input);
  const { clusterName, peers } = standalone
    ? standaloneMembers(given, id)
    : { clusterName: given.require('cluster', advice), peers: given.require('peers', advice) };
  const own = ownAddress(id, peers);
  const settings: NodeSettings = {
    ...given.pick(PLAIN_KEYS),
    id,
    dataDir,
    clusterName,
    peers,
    standalone,
    clientListen,
    peerListen: standalone ? own : (given.get('peer') ?? own),
    clientAdvertise: given.get('advertise') ?? advertisedAddress(clientListen, own),
    maxElectionTimeoutMs: given.get('maxElectionTimeoutMs') ?? 2 * given.require('minElectionTimeoutMs'),
    limits: resolveLimits(given, memory.clientMemoryFor(memoryBytes, heapBytes)),
    memoryBytes,
    memoryBudgetBytes: given.get('memoryBudgetBytes') ?? memory.memoryBudgetFor(memoryBytes),
    history: resolveHistory(given, memoryBytes),
  };
  // In a container, neither the host nor other containers can reach a port on 127.0.0.1.
  if (settings.tls === null) rejectExposedPorts(settings, dockerImageOf(env) === null ? undefined : advice);
  checkConsistency(settings);
  return settings;
}

/** Returns the setting `standalone`. In programmatic options, its default is true if there are no `peers`. */
function isStandalone(given: UserSettings, { options }: SettingsInput): boolean {
  const isImplied = options !== undefined && given.sourceOf('standalone').from === 'default';
  return isImplied ? given.get('peers') === undefined : given.require('standalone');
}

function standaloneMembers(given: UserSettings, id: string): Pick<NodeSettings, 'clusterName' | 'peers'> {
  if (given.get('peers') !== undefined) {
    throw configError(
      'standalone and peers are mutually exclusive',
      'remove standalone if the cluster has, or will have, other members',
    );
  }
  return {
    clusterName: given.get('cluster') ?? STANDALONE_CLUSTER,
    peers: [{ id, address: STANDALONE_PEER }],
  };
}

/** Returns every setting with its value, even if a required one is missing. For `config print`. */
export function listEffectiveSettings(input: SettingsInput): readonly EffectiveSetting[] {
  const given = new UserSettings(input);
  return SETTINGS.map((row) => given.effective(row));
}

/**
 * Reads the configuration file. Rejects with RESOURCE_UNAVAILABLE if it is unreadable, empty or truncated,
 * because another program may still be writing it. Rejects with CONFIG_INVALID for other syntax errors.
 */
export async function readSettingsFile(path: string): Promise<SettingsFile> {
  const bytes = await readFile(path).catch((cause: unknown) => {
    const problem = findMisleadingPath(path);
    const message = `failed to read the configuration file${problem === null ? '' : `, whose path ${problem}`}`;
    throw wrapError('RESOURCE_UNAVAILABLE', message, cause);
  });
  const decoded = decodeTextFile(bytes);
  try {
    if (decoded === null) throw new Error('the encoding is neither UTF-8 nor UTF-16 with a byte order mark');
    const repetitions = new Map<string, JsonError>();
    const content = parseStrictJson(decoded, undefined, (error, [key = '']) => repetitions.set(key, error));
    return { path, content, repetitions };
  } catch (cause) {
    rejectWrongFileKind(bytes, path, { code: 'CONFIG_INVALID' });
    // A file may be truncated within a character.
    const text = decoded ?? bytes.toString('latin1');
    const message =
      cause instanceof JsonError && text.trim() !== ''
        ? `${path}:${cause.line} is not valid JSON: ${cause.problem} (column ${cause.column})`
        : `${path} is not valid JSON: ${messageOf(cause)}`;
    if (isTruncatedJson(text)) {
      const hint = 'the file is empty or truncated (no closing "}")';
      throw errorWithHint('RESOURCE_UNAVAILABLE', message, hint, { cause });
    }
    throw errorWithHint(
      'CONFIG_INVALID',
      message,
      decoded === null
        ? 'save it as UTF-8'
        : 'put a comma after each entry except the last; a comment is a key that begins with "//"',
      { cause },
    );
  }
}

/** Returns true if a JSON text is empty, or opens more objects than it closes. */
function isTruncatedJson(text: string): boolean {
  return text.trim() === '' || text.split('{').length > text.split('}').length;
}

function ownAddress(id: string, peers: readonly PeerAddress[]): HostPort {
  const own = peers.find((peer) => peer.id === id);
  if (own !== undefined) return own.address;
  const ids = peers.map((peer) => peer.id).join(', ');
  throw configError(
    `peers does not include this node: id is "${id}", peers has ${ids}`,
    `add ${id}=HOST:7401 to peers, and use the same list on every node`,
  );
}

/**
 * Returns the client address to advertise. A wildcard host such as 0.0.0.0 cannot be dialed, so it is
 * replaced with the host of this node's peer address.
 */
function advertisedAddress(listen: HostPort, own: HostPort): HostPort {
  return listen.host === '0.0.0.0' || listen.host === '::' ? { host: own.host, port: listen.port } : listen;
}

function resolveLimits(given: UserSettings, defaultClientBytes: number): NodeLimits {
  const limits = given.pick(LIMIT_KEYS);
  return {
    ...limits,
    maxValueBytes: limits.maxValueBytes ?? limits.maxRequestBytes,
    clientMemoryBytes: limits.clientMemoryBytes ?? defaultClientBytes,
    principalWeights: given.require('principalWeights'),
  };
}

function checkConsistency(settings: NodeSettings): void {
  const { peerListen, insecure, limits, tls } = settings;
  const { heartbeatMs, minElectionTimeoutMs: minMs, maxElectionTimeoutMs: maxMs } = settings;
  if (insecure && tls !== null) {
    throw configError('insecure and tls are mutually exclusive', 'remove one of them');
  }
  if (tls === null && settings.requireClientCertificate) {
    throw configError(
      'requireClientCertificate requires tls',
      'generate certificates with quorate certs and add --tls DIR',
    );
  }
  if (peerListen.port === 0 && ownAddress(settings.id, settings.peers).port !== 0) {
    throw configError(
      `peer is ${formatEndpoint(peerListen)}, but the other nodes need a fixed port`,
      'omit peer to listen on this node’s address in peers',
    );
  }
  rejectSharedPorts(settings);
  // The election timeout must span at least three heartbeats, so that one lost heartbeat does not cause an
  // election.
  if (minMs < 3 * heartbeatMs) {
    throw configError(
      `minElectionTimeoutMs is ${minMs} with heartbeatMs ${heartbeatMs}; allowed: 3 heartbeats (${3 * heartbeatMs}) or more`,
    );
  }
  // Nodes choose a random election timeout between the two bounds. If the range were too narrow, several
  // nodes would become candidates at the same time again and again.
  if (maxMs < minMs + heartbeatMs) {
    throw configError(
      `maxElectionTimeoutMs is ${maxMs} with minElectionTimeoutMs ${minMs}; ` +
        `allowed: the minimum plus one heartbeat (${minMs + heartbeatMs}) or more`,
    );
  }
  if (limits.maxRequestBytes < limits.maxValueBytes) {
    throw configError(
      `maxRequestBytes is ${limits.maxRequestBytes}; allowed: maxValueBytes (${limits.maxValueBytes}) or more`,
    );
  }
  // The largest request must fit into the memory for requests. Otherwise the node would always reject it, or
  // disconnect the client before the request has arrived completely.
  const most = Math.min(
    computeMemoryAllocation(settings.memoryBytes).requests,
    memory.maxUnsentBytes(limits),
  );
  if (limits.maxRequestBytes > most) {
    throw configError(
      `maxRequestBytes is ${limits.maxRequestBytes}; allowed: ${most} or less, with ${settings.memoryBytes} bytes of memory and clientMemoryBytes ${limits.clientMemoryBytes}`,
    );
  }
}

/** Returns the addresses that the node listens on, by setting. */
export function listenAddressesOf(settings: NodeSettings): Readonly<Record<string, HostPort>> {
  const { standalone, clientListen: client, peerListen: peer, metrics } = settings;
  return { client, ...(standalone !== true && { peer }), ...(metrics !== null && { metrics }) };
}

function rejectSharedPorts(settings: NodeSettings): void {
  const keys = new Map<string, string>();
  for (const [key, address] of Object.entries(listenAddressesOf(settings))) {
    const text = formatEndpoint(address);
    if (address.port !== 0 && keys.has(text)) {
      throw configError(`${keys.get(text)} and ${key} are both ${text}; they must use different ports`);
    }
    keys.set(text, key);
  }
}

/**
 * Throws CONFIG_INVALID if a port listens beyond loopback and `insecure` is not set. Call it only if TLS is
 * off. `alternative` ends the hint.
 */
export function rejectExposedPorts(
  { insecure, clientListen, peerListen }: Pick<NodeSettings, 'insecure' | 'clientListen' | 'peerListen'>,
  alternative = ', or listen on 127.0.0.1',
): void {
  if (insecure) return;
  for (const [key, address] of Object.entries({ client: clientListen, peer: peerListen })) {
    if (isLoopback(address.host)) continue;
    throw configError(
      `${key} is ${formatEndpoint(address)}, which is reachable from other hosts, but TLS is disabled`,
      `enable TLS (quorate certs, then --tls DIR), or add --insecure on a trusted network${alternative}`,
    );
  }
}

function configError(message: string, hint?: string): QuorateError {
  return new QuorateError('CONFIG_INVALID', message, hint === undefined ? {} : { details: { hint } });
}

/**
 * An operator who sets any limit expects history up to that limit, so the default soft limit no longer
 * applies.
 */
function resolveHistory(given: UserSettings, memoryBytes: number): NodeSettings['history'] {
  const ms = given.get('historyRetentionMs');
  const revisions = given.get('historyRetentionRevisions');
  const bytes = given.get('historyRetentionBytes');
  return {
    retentionMs: ms ?? DEFAULT_HISTORY.retentionMs,
    retainedRevisions: revisions ?? DEFAULT_HISTORY.retainedRevisions,
    retainedBytes: bytes ?? memory.historyBytesFor(memoryBytes),
    softLimit: (ms ?? revisions ?? bytes) === undefined ? DEFAULT_HISTORY.softLimit : undefined,
  };
}
