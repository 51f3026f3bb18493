/** The SDK as a user who has some rights but not all, so that each request is checked. */
import { createHash } from 'node:crypto';
import { open as openAs } from './quorate.mjs';

const accessToken = 'benchmark';
const [user, role] = ['bench', 'bench'];
/** Without TLS, the rules need an administrator with a password. No password has this hash. */
const ROOT_HASH = `scrypt1$${'A'.repeat(22)}$${'A'.repeat(43)}`;

/** @type {import('../load.mjs').OpenDriver} */
export const open = (targets, checkout) => openAs(targets, checkout, { accessToken });

/** Adds the user to the cluster of this node, and enforces the rules. @param {string} address */
export async function enableRules(address) {
  const changes = [
    { type: 'addUser', user: 'root', passwordHash: ROOT_HASH },
    { type: 'grantRole', user: 'root', role: 'root' },
    { type: 'addUser', user, passwordHash: null },
    { type: 'addRole', role },
    { type: 'grant', role, grant: { right: 'readwrite', keys: { start: '', end: null } } },
    { type: 'grantRole', user, role },
    {
      type: 'addToken',
      user,
      hash: createHash('sha256').update(accessToken).digest('hex'),
      expiresAtMs: null,
    },
    { type: 'setEnabled', isOn: true },
  ];
  const request = { method: 'POST', headers: { 'quorate-request': '1' }, body: JSON.stringify(changes) };
  const response = await fetch(`http://${address}/v1/access`, request);
  if (!response.ok) throw new Error(`the rules were refused: ${await response.text()}`);
}
