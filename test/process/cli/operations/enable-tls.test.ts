/**
 * @module-tag long
 * @module-tag linux
 */
import { expect, test } from 'vitest';

import { waitFor } from '../../../support/harness/wait-for.ts';
import { codeBelow } from './page.ts';
import { Site } from './site.ts';

const NUMBERS = [1, 2, 3];
const ENDPOINTS = endpointsOf(NUMBERS);
const UNTIL_HEALTHY = 'until quorate status --check; do sleep 1; done';

const [issue = '', copy = '', first = '', second = '', third = ''] = codeBelow(
  ['docs/operate/security.md'],
  'Enable TLS',
  'sh',
);

function endpointsOf(numbers: readonly number[]): string {
  return numbers.map((n) => `10.0.0.${n}:7400`).join();
}

/** Starts a plaintext cluster, and follows the first two steps. */
async function prepare(numbers: readonly number[]): Promise<Site> {
  const site = await Site.create();
  const peers = numbers.map((n) => `n${n}=10.0.0.${n}:7401`).join();
  for (const n of numbers) {
    const host = `10.0.0.${n}`;
    await site.newMachine(host);
    await site.type(`printf '%s\\n' Environment=QUORATE_INSECURE=true \
      'ExecStart=quorate start --cluster prod --id n${n} --peers ${peers} --client ${host}:7400 --data /var/lib/quorate' >quorate.service
      scp quorate.service root@${host}:/etc/systemd/system/; ssh root@${host} systemctl start quorate`);
  }
  await site.type(`quorate context set prod --endpoints ${endpointsOf(numbers)}; quorate context use prod
    quorate init; ${UNTIL_HEALTHY}`);
  await waitFor(issue, () => site.type(issue.replace(/n1=\S+/u, peers)));
  for (const n of numbers) await site.type(copy.replaceAll(/(?<=10\.0\.0\.|certs\/n)1/gu, String(n)));
  return site;
}

/** Checks what the commands report to a client that reaches only the minority. */
async function expectMismatch(site: Site, flags: string, majority: string, how: string): Promise<void> {
  const run = (command: string): Promise<string> =>
    site.type(`quorate ${command} ${flags} 2>&1 || echo exit $?`);
  const status = await run('status --check');
  expect(status.match(/^n\d(?=\ttls-mismatch)/gmu)?.join()).toBe(majority);
  expect(status).toContain('exit 7');
  const findings = await run('doctor');
  expect(findings).toMatch(new RegExp(`tls-mismatch\t${majority}\t.* is running ${how} TLS`, 'u'));
  expect(findings).not.toMatch(/critical|recover|node-down/u);
  expect(await run('recover --accept-loss')).toMatch(new RegExp(`is running ${how} TLS.*exit 4`, 'su'));
}

test('TLS is enabled node by node, and clients switch with the majority', { timeout: 600_000 }, async () => {
  const site = await prepare(NUMBERS);
  const repeat = (code: string): Promise<string> => waitFor(code, () => site.type(code));
  await expect(site.type(second), 'n1 has not switched').rejects.toThrow('exit code');

  await repeat(first);
  await repeat('quorate status --tls certs/root | grep -E "^n1.(follower|candidate)"');
  await site.type('quorate put key "without TLS"');
  expect(await site.type('quorate status')).toContain('n1\ttls-mismatch');
  for (const endpoints of [ENDPOINTS, '10.0.0.1:7400']) {
    await expectMismatch(site, `--tls certs/root --endpoints ${endpoints}`, 'n2,n3', 'without');
  }
  await expect(site.type(third), 'n3 is needed for the majority').rejects.toThrow('exit code');

  await repeat(second);
  expect(await repeat('quorate get key --tls certs/app')).toBe('without TLS');
  for (const endpoints of [ENDPOINTS, '10.0.0.3:7400']) {
    await expectMismatch(site, `--endpoints ${endpoints}`, 'n1,n2', 'with');
  }

  await repeat(third);
  await site.type(UNTIL_HEALTHY);
});

test('with five voters, the majority switches only if both TLS nodes respond', {
  timeout: 600_000,
}, async () => {
  const site = await prepare([1, 2, 3, 4, 5]);
  const repeat = (code: string): Promise<string> => waitFor(code, () => site.type(code));
  const checksBoth = second.replace(/.*--endpoints.*\n/u, (line) => line + line.replace('.1:', '.2:'));
  const switchMajority = adapt(checksBoth, 3, 'n1,n2');

  await repeat(first);
  await site.type('ssh root@10.0.0.2 systemctl stop quorate');
  await repeat('quorate status --check --without n1,n2 && quorate status --tls certs/root');
  await expect(site.type(switchMajority), 'n2 is down').rejects.toThrow('exit code');

  await repeat(adapt(first, 2, 'n1,n2'));
  await repeat(switchMajority);
  await repeat(adapt(third, 4, 'n4,n5'));
  await repeat(adapt(third, 5, 'n5'));
  await site.type(UNTIL_HEALTHY);
});

/** Changes the node that a step switches, and the nodes that its check names. */
function adapt(step: string, node: number, without: string): string {
  return step.replaceAll(/(?<=root@10\.0\.0\.)\d/gu, String(node)).replace(/(?<=--without )\S+/u, without);
}
