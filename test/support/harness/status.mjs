import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * The fields of `/v1/status` that scripts and tests use.
 * @typedef {object} Status
 * @property {string} id
 * @property {string | null} level the feature level of the cluster
 * @property {'starting' | 'repairing' | 'forked' | 'retired' | 'stalled' | 'serving' | 'stopping'} phase
 * @property {string} waitingFor
 * @property {boolean} awaitsInit
 * @property {'follower' | 'preCandidate' | 'candidate' | 'leader'} role
 * @property {number} term
 * @property {string | null} leader
 * @property {string | null} clusterId
 * @property {number} commitIndex
 * @property {number} appliedIndex
 * @property {number} logBaseIndex
 * @property {number} lastIndex
 * @property {number} snapshotIndex
 * @property {number} revision
 * @property {number} keyCount
 * @property {string} digest
 * @property {number | null} freeBytes
 * @property {readonly string[]} shortOfSpace
 * @property {boolean} rejectsGrowth
 * @property {{ budgetBytes: number, memoryBytes: number, coldBytes: number }} values
 * @property {readonly { id: string, peer: string, role: string, linked: boolean }[]} members
 * @property {number} membersIndex
 * @property {boolean} isReplica
 * @property {string | null} zone
 * @property {number | null} stateAgeMs
 * @property {readonly { leader: string, msAgo: number }[]} leaderChanges the newest first
 * @property {readonly string[]} settingMismatches
 * @property {readonly string[]} duplicateIds
 * @property {readonly { peer: string, index: number, stopped: string | null, message: string }[]} forks
 * @property {number} connections
 * @property {Readonly<Record<string, number>>} unauthenticated
 * @property {number} uptimeMs of its process
 * @property {number | null} backupMsAgo
 */

/** A node that is busy on purpose must not delay a request to all nodes for long. */
export const STATUS_UNDER_FAULTS_TIMEOUT_MS = 1_000;
const INIT_AGAIN_MS = 25;

/**
 * Reads `/v1/status`.
 * @param {{ client: string, tls?: string | undefined }} node HOST:PORT, and the folder with a client's certificates
 * @param {number} timeoutMs @returns {Promise<Status>}
 */
export async function readStatus(node, timeoutMs) {
  const status = JSON.parse(await ask(node, 'GET', '/v1/status', AbortSignal.timeout(timeoutMs)));
  if (!isStatus(status)) throw new Error(`${node.client}: /v1/status is not a status`);
  return status;
}

/**
 * Sends `init` to a node that is starting, and repeats it until it succeeds or `started` settles. Returns `started`.
 * The nodes are known to be new, so they need not wait for the greeting of an older cluster.
 * @template T @param {{ client: string, tls?: string | undefined }} node @param {Promise<T>} started
 */
export async function initWhile(node, started) {
  const failed = new AbortController();
  const state = { isSettled: false };
  const repeating = (async () => {
    while (!state.isSettled) {
      const response = await ask(node, 'POST', '/v1/init?minUptimeMs=0', failed.signal).catch(() => null);
      if (response !== null) return;
      await sleep(INIT_AGAIN_MS);
    }
  })();
  try {
    return await started;
  } catch (error) {
    // After a success the open request is left to end by itself, so that the audit trail does not depend on chance.
    failed.abort();
    throw error;
  } finally {
    state.isSettled = true;
    await repeating;
  }
}

/**
 * @param {{ client: string, tls?: string | undefined }} node @param {'GET' | 'POST'} method @param {string} target
 * @param {AbortSignal} signal
 */
async function ask({ client, tls }, method, target, signal) {
  const options = { method, signal, headers: method === 'POST' ? { 'quorate-request': '1' } : {} };
  const { code, body } = await (tls === undefined
    ? plainly(`http://${client}${target}`, options)
    : securely(`https://${client}${target}`, options, tls));
  if (code !== 200) throw new Error(`${client}: ${target} answers ${code}`);
  return body;
}

/** @typedef {{ method: string, signal: AbortSignal, headers: Record<string, string> }} RequestOptions */

/** @param {string} url @param {RequestOptions} options */
async function plainly(url, options) {
  const response = await fetch(url, options);
  return { code: response.status, body: await response.text() };
}

/** @param {string} url @param {RequestOptions} options @param {string} folder */
async function securely(url, options, folder) {
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFile(path.join(folder, name), 'utf8')),
  );
  /** @type {import('node:http').IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    request(url, { ...options, ca, cert, key, agent: false }, resolve)
      .on('error', reject)
      .end();
  });
  return { code: response.statusCode, body: await text(response) };
}

/** @param {unknown} value @returns {value is Status} */
function isStatus(value) {
  return (
    typeof value === 'object' && value !== null && 'role' in value && 'term' in value && 'digest' in value
  );
}
