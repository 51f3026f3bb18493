/** The systems that are measured, and the options that choose them. */
import { existsSync } from 'node:fs';
import path from 'node:path';

import { howToInstall, provide } from '../../../test/support/engine/system-packages.ts';
import { GO } from '../../../test/support/programs/go-programs.ts';
import { describeEtcd, newestEtcd } from '../../../test/support/programs/newest-etcd.ts';
import { commandLineOf, commitOf, THIS_CHECKOUT } from '../checkout.ts';
import type { Contender } from './contract.ts';
import { etcdGenerator, startEtcd } from './etcd.ts';
import { HOST_HELP, HOST_OPTIONS, type Hosts, hostsOf } from './hosts.ts';
import { startQuorate } from './quorate.ts';

export interface NamedContender {
  readonly name: string;
  readonly contender: Contender;
}

/** For `parseArgs`. */
export const CONTENDER_OPTIONS = {
  contenders: { type: 'string', default: 'quorate,etcd' },
  baseline: { type: 'string' },
  'baseline-name': { type: 'string' },
  etcd: { type: 'string' },
  ...HOST_OPTIONS,
} as const;

type Flags = { readonly contenders: string } & { readonly [Name in keyof typeof CONTENDER_OPTIONS]?: string };

export const CONTENDER_HELP = `  --contenders LIST    quorate,etcd; or one of them
  --baseline CHECKOUT  adds another built checkout of Quorate as a contender
  --baseline-name TEXT what the report calls that checkout: its commit
  --etcd PROGRAM       measures this etcd instead of the newest one of Debian
${HOST_HELP}`;

/**
 * Variables that are not passed on, so that all contenders run with their defaults. NODE_EXTRA_CA_CERTS alone
 * more than doubles the time of an empty Node.js program.
 */
const TUNING = /^(?:(?:NODE|UV|MALLOC|QUORATE|ETCD)_|GLIBC_TUNABLES$|GO(?:GC|MAXPROCS|MEMLIMIT)$)/u;

/** Returns the chosen contenders. Also provides Go, and removes the tuning variables from the environment. */
export async function prepareContenders(flags: Flags): Promise<NamedContender[]> {
  for (const name of Object.keys(process.env)) if (TUNING.test(name)) delete process.env[name];
  const chosen = await Promise.all(
    flags.contenders.split(',').map(async (name) => ({ name, contender: await contenderNamed(name, flags) })),
  );
  if (flags.baseline !== undefined) {
    chosen.splice(1, 0, {
      name: 'baseline',
      contender: await baselineIn(path.resolve(flags.baseline), flags),
    });
  }
  const missing = await provide(GO, (line) => process.stderr.write(`${line}\n`));
  if (missing.length > 0) throw new Error(howToInstall(missing));
  return chosen;
}

export function quorateIn(checkout: string, about: string, hosts: Hosts): Contender {
  return {
    about,
    checkout,
    start: (nodes, options) => startQuorate({ nodes, hosts, checkout, ...options }),
  };
}

async function contenderNamed(name: string, flags: Flags) {
  if (name === 'quorate') return quorateIn(THIS_CHECKOUT, 'Quorate, with its SDK', hostsOf(flags));
  if (name === 'etcd') return await etcdContender(flags);
  throw new Error(`no contender ${name}; there are quorate and etcd`);
}

async function baselineIn(checkout: string, flags: Flags) {
  if (!existsSync(commandLineOf(checkout))) {
    throw new Error(`${checkout} is not built; run npm run build there`);
  }
  const about = `Quorate at ${flags['baseline-name'] ?? (await commitOf(checkout))}, with its SDK`;
  return quorateIn(checkout, about, hostsOf(flags));
}

async function etcdContender(flags: Flags): Promise<Contender> {
  const { program, version, whyNotNewest } = await (flags.etcd === undefined
    ? newestEtcd()
    : describeEtcd(path.resolve(flags.etcd)));
  if (whyNotNewest !== undefined) {
    process.stderr.write(`warning: only the installed etcd ${version} can be measured: ${whyNotNewest}\n`);
  }
  const caveat =
    whyNotNewest === undefined ? '' : '. **This is the installed version: a newer one could not be fetched**';
  return {
    about: `etcd ${version}, with its Go client${caveat}`,
    start: (nodes, options) => startEtcd(program, nodes, hostsOf(flags), options),
    generator: etcdGenerator,
  };
}
