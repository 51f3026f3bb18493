import type { KvClient } from '../../src/api/local-client.ts';
import type {
  AnyQuery,
  AnyQueryResult,
  Operation,
  OperationResponse,
} from '../../src/kv/contract/operation-and-query-types.ts';
import { errorFromFailure } from '../../src/wire/messages/failure-to-error.ts';
import { readLevelName } from '../../src/wire/messages/read-level.ts';

interface Machine {
  readonly term: number;
  revision(): number;
  query(query: AnyQuery): AnyQueryResult;
  apply(operation: Operation): OperationResponse;
}

/** A client of a state machine without a cluster. */
export function machineClient(machine: Machine): KvClient {
  const { term } = machine;
  return {
    read: async ({ query, level }) => {
      const result = machine.query(query);
      if (result.type === 'failure') throw errorFromFailure(result.failure);
      return { term, revision: machine.revision(), level: readLevelName(level), ageMs: 0, result };
    },
    write: async ({ operation }) => {
      const response = machine.apply(operation);
      if (response.type === 'failure') throw errorFromFailure(response.failure);
      return { term, response };
    },
  };
}
