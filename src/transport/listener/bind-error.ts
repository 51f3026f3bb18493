import { QuorateError } from '../../wire/errors.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';

/** Converts an error from binding a port to a QuorateError, with a hint on what the operator can do. */
export function bindError(address: Endpoint, cause: Error): QuorateError {
  const where = formatEndpoint(address);
  switch ('code' in cause ? cause.code : undefined) {
    case 'EADDRINUSE':
      return new QuorateError('ADDRESS_IN_USE', `address ${where} is already in use`, {
        cause,
        details: {
          hint: 'stop the process using it, or choose another port; nodes on one host each need their own --client and --peer address',
        },
      });
    case 'EACCES':
      return new QuorateError('CONFIG_INVALID', `permission denied to listen on ${where}`, {
        cause,
        details: { hint: 'use a port above 1023' },
      });
    default:
      // At boot, the address or the name service may come up after the node.
      return new QuorateError('RESOURCE_UNAVAILABLE', `cannot listen on ${where}: ${cause.message}`, {
        cause,
        details: {
          hint: 'use an address assigned to this host; behind NAT, set --peer and --client to 0.0.0.0:PORT',
        },
      });
  }
}
