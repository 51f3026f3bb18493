/**
 * Finds the host names that a node listens on and that resolve to loopback, as Debian maps a host's own name to
 * 127.0.1.1. The node still starts, because all peers and clients may be local.
 */
import type { LoopbackName } from '../../admin/status.ts';
import { canonicalHost, isLoopback } from '../../wire/names/networks.ts';
import type { BoundAddresses } from './bound-ports.ts';
import type { HostPort } from './setting-kinds.ts';
import type { NodeSettings } from './settings.ts';

export function findLoopbackNames(settings: NodeSettings, bound: BoundAddresses): readonly LoopbackName[] {
  return [
    ...check('--client', settings.clientListen, bound.clientAddress),
    ...check('--peer', settings.peerListen, bound.peerAddress),
  ];
}

function check(flag: string, { host }: HostPort, bound: HostPort): readonly LoopbackName[] {
  if (isLoopback(canonicalHost(host)) || !isLoopback(bound.host)) return [];
  const message = `${host} resolves to the loopback address ${bound.host}, so other hosts cannot connect to port ${bound.port}`;
  const hint = `map ${host} to an external address in /etc/hosts, or set ${flag} 0.0.0.0:${bound.port}`;
  return [{ message, hint }];
}
