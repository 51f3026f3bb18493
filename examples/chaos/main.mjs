// Runs the checks against both versions of each service. Exits with 0 if exactly the buggy ones fail.
// Usage: node main.mjs [--containers] [--chaos [--seed N] [--seconds N]] [SERVICE…]
import { AssertionError } from 'node:assert';
import { parseArgs } from 'node:util';
import { startContainerCluster, startTestCluster } from 'quorate-kv/testing';

import * as checks from './checks.mjs';
import * as services from './services.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    containers: { type: 'boolean' },
    chaos: { type: 'boolean' },
    seed: { type: 'string' },
    seconds: { type: 'string', default: '60' },
  },
});
const run = {
  seed: values.seed === undefined ? undefined : Number(values.seed),
  seconds: Number(values.seconds),
};
if (!(run.seconds > 0)) throw new Error(`--seconds is ${values.seconds}; allowed: a positive number`);
const unknown = positionals.find((name) => !(name in services));
if (unknown !== undefined) {
  throw new Error(`unknown service ${unknown}; allowed: ${Object.keys(services).join(', ')}`);
}
process.removeAllListeners('warning'); // The SDK would warn of the outages that these checks cause.

for (const name of positionals.length > 0 ? positionals : Object.keys(services)) {
  for (const [version, service] of Object.entries(Reflect.get(services, name))) {
    await using cluster = await (values.containers ? startContainerCluster() : startTestCluster());
    const check = Reflect.get(checks, name)[values.chaos ? 'chaos' : 'targeted'];
    const finding = await check(cluster, service, run).catch(findingOf);
    console.log(`${name}, ${version}: ${finding ?? 'passed'}`);
    if ((finding !== undefined) !== (version === 'buggy')) process.exitCode = 1;
  }
}

/** Returns the message of a failed assertion, and throws any other error. @param {Error} error */
function findingOf(error) {
  if (!((error.cause ?? error) instanceof AssertionError)) throw error;
  return error.message;
}
