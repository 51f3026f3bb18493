/** The systems that are measured. */
import type { Etcd } from '../../../test/support/programs/newest-etcd.ts';
import type { Contender } from './contract.ts';
import { etcdGenerator, startEtcd } from './etcd.ts';
import type { Hosts } from './hosts.ts';
import { startQuorate } from './quorate.ts';

export function quorateIn(checkout: string, about: string, hosts: Hosts): Contender {
  return {
    about,
    checkout,
    start: (nodes, options) => startQuorate({ nodes, hosts, checkout, ...options }),
  };
}

export function etcdContender({ program, version, whyNotNewest }: Etcd, hosts: Hosts): Contender {
  const caveat =
    whyNotNewest === undefined ? '' : '. **This is the installed version: a newer one could not be fetched**';
  return {
    about: `etcd ${version}, with its Go client${caveat}`,
    start: (nodes, options) => startEtcd(program, nodes, hosts, options),
    generator: etcdGenerator,
  };
}
