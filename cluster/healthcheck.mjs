/** The health check of the image: exits with 0 if the node in this container responds to /livez. */
import { readdirSync, readFileSync } from 'node:fs';
import { get } from 'node:http';
import path from 'node:path';
import { parseArgs } from 'node:util';

/** Returns no strings if the process has exited or belongs to another user. @param {string} file */
function readStrings(file) {
  try {
    return readFileSync(file, 'utf8').split('\0');
  } catch {
    return [];
  }
}

/**
 * Returns the `client` setting of a process from its flags, environment or configuration file, in that order.
 * `quorate config print` would cost several times the CPU time of this check.
 * @param {string} proc
 */
function clientAddressOf(proc) {
  const { values } = parseArgs({
    args: readStrings(`${proc}/cmdline`),
    options: { client: { type: 'string' }, config: { type: 'string' } },
    strict: false,
  });
  const environment = readStrings(`${proc}/environ`);
  const [client, config] = ['client', 'config'].map((name) => {
    const prefix = `QUORATE_${name.toUpperCase()}=`;
    return String(
      values[name] ?? environment.find((each) => each.startsWith(prefix))?.slice(prefix.length) ?? '',
    );
  });
  if (client) return client;
  const file = config ? JSON.parse(readFileSync(path.resolve(`${proc}/cwd`, config), 'utf8').trim()) : {};
  return String(file.client ?? '127.0.0.1:7400');
}

/**
 * Finds a quorate command, which is not process 1 under an init process or an entrypoint script.
 * @param {string} command
 */
function findProcess(command) {
  const pattern = new RegExp(`^\\S*node .*quorate(?:\\.js)? (?:-.* )?${command} `, 'u');
  return readdirSync('/proc')
    .map((pid) => `/proc/${pid}`)
    .find((proc) => pattern.test(readStrings(`${proc}/cmdline`).join(' ')));
}

const node = findProcess('start');
// Other commands, such as the backup job, have no port to probe. The container stops if they exit.
if (node === undefined && findProcess('[a-z]+') !== undefined) process.exit(0);
if (node === undefined) throw new Error('quorate is not running in this container');

// Linux routes a connection to a wildcard address to loopback. A node with TLS responds to plain HTTP
// with 426. The default agent would use a proxy if NODE_USE_ENV_PROXY is set.
get(
  `http://${clientAddressOf(node)}/livez`,
  { agent: false, headers: { host: 'localhost' } },
  ({ statusCode }) => process.exit(statusCode === 200 || statusCode === 426 ? 0 : 1),
);
