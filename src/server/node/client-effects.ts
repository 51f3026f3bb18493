/** Connects a runtime to the node's clients. At the log level `trace`, each response is logged. */

import { createDecisionLogger, type Logger } from '../host/logger.ts';
import type { LoopObserver } from '../host/node-host.ts';
import { traceResponse } from '../loop/debug-log.ts';
import type { ClientServices } from './client-services.ts';
import type { RuntimeDeps } from './runtime-types.ts';

export function createClientEffects(
  { port, memory, scheduler }: ClientServices,
  log: Logger,
  tap: LoopObserver | undefined,
): RuntimeDeps['clients'] {
  const trace = createDecisionLogger('trace', log);
  return {
    send: (connection, message) => {
      if (trace !== undefined) traceResponse(trace, connection, message);
      tap?.responded(connection, message);
      port.send(connection, message);
    },
    close: (connection) => port.close(connection),
    flush: () => {
      scheduler.io.onFlushed();
      port.flush();
    },
    memory,
  };
}
