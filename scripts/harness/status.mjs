import { readFile } from 'node:fs/promises';
import { get } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';

/**
 * The fields of `/v1/status` that scripts and tests use.
 * @typedef {object} Status
 * @property {string} id
 * @property {string | null} level the feature level of the cluster
 * @property {'starting' | 'recovering' | 'serving' | 'stopping'} phase
 * @property {string} waitingFor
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
 * @property {boolean} refusesGrowth
 * @property {{ budgetBytes: number, memoryBytes: number, coldBytes: number }} values
 * @property {readonly { id: string, peer: string, linked: boolean }[]} members
 * @property {readonly string[]} settingsDiffer
 * @property {readonly string[]} contested
 * @property {number} uptimeMs of its process
 * @property {number | null} backupMsAgo
 */

/** A node that is busy on purpose must not delay a request to all nodes for long. */
export const STATUS_UNDER_FAULTS_TIMEOUT_MS = 1_000;

/**
 * Reads `/v1/status`.
 * @param {{ client: string, tls?: string | undefined }} node HOST:PORT, and the folder with a client's certificates
 * @param {number} timeoutMs @returns {Promise<Status>}
 */
export async function readStatus({ client, tls }, timeoutMs) {
  const signal = AbortSignal.timeout(timeoutMs);
  const { code, body } = await (tls === undefined
    ? plainly(`http://${client}/v1/status`, signal)
    : securely(`https://${client}/v1/status`, signal, tls));
  if (code !== 200) throw new Error(`${client}: /v1/status answers ${code}`);
  const status = JSON.parse(body);
  if (!isStatus(status)) throw new Error(`${client}: /v1/status is not a status`);
  return status;
}

/** @param {string} url @param {AbortSignal} signal */
async function plainly(url, signal) {
  const response = await fetch(url, { signal });
  return { code: response.status, body: await response.text() };
}

/** @param {string} url @param {AbortSignal} signal @param {string} folder */
async function securely(url, signal, folder) {
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFile(path.join(folder, name), 'utf8')),
  );
  /** @type {import('node:http').IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    get(url, { signal, ca, cert, key, agent: false }, resolve).on('error', reject);
  });
  return { code: response.statusCode, body: await text(response) };
}

/** @param {unknown} value @returns {value is Status} */
function isStatus(value) {
  return (
    typeof value === 'object' && value !== null && 'role' in value && 'term' in value && 'digest' in value
  );
}
