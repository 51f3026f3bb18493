/** The state of the connection to one node address, as reported by `db.status()`. */
import type { QuorateError } from '../../../wire/errors.ts';
import type { Endpoint } from './endpoint.ts';
import type { Link } from './link.ts';

export interface EndpointStatus {
  /** `host:port`. */
  readonly address: string;
  /** The id of the node at this address; null if unknown. */
  readonly node: string | null;
  readonly state: 'connected' | 'connecting' | 'leaving' | 'disconnected';
  /** Why the last connection or attempt to connect failed; null if none has failed since the last handshake. */
  readonly failure: QuorateError | null;
}

export function endpointStatus({ address, nodeId, phase, failure }: Endpoint): EndpointStatus {
  return { address, node: nodeId, state: stateOf(phase), failure };
}

function stateOf(phase: { readonly kind: string; readonly link?: Link }): EndpointStatus['state'] {
  if (phase.kind === 'dialing') return 'connecting';
  if (phase.link === undefined) return 'disconnected';
  return phase.link.leaving ? 'leaving' : 'connected';
}
