/** The SDK as a user who has some permissions but not all, so that each request is checked. */
import { open as openAs } from './quorate.mjs';

const password = 'benchmark';
const user = 'bench';
const role = 'bench';

/** @type {import('../load.mjs').OpenDriver} */
export const open = (targets, checkout) => openAs(targets, checkout, { user, password });

/** Adds the user to the cluster of this node, and enforces the rules. @param {string} address */
export async function enableRules(address) {
  const { derivePasswordKey } = await import(
    new URL('../../../dist/server/access/authentication/passwords.js', import.meta.url).href
  );
  const { hash: passwordHash } = await derivePasswordKey(password);
  const changes = [
    { type: 'addUser', user: 'root', passwordHash },
    { type: 'grantRole', user: 'root', role: 'root' },
    { type: 'addUser', user, passwordHash },
    { type: 'addRole', role },
    { type: 'grant', role, grant: { permission: 'readwrite', keys: { start: '', end: null } } },
    { type: 'grantRole', user, role },
    { type: 'setEnabled', isOn: true },
  ];
  const request = { method: 'POST', headers: { 'quorate-request': '1' }, body: JSON.stringify(changes) };
  const response = await fetch(`http://${address}/v1/access`, request);
  if (!response.ok) throw new Error(`the rules were rejected: ${await response.text()}`);
}
