import type { KvClient } from '../../src/api/local-client.ts';
import type { AnyQuery, AnyQueryResult, Operation, Reply } from '../../src/kv/contract/operation.ts';
import { fromFailure } from '../../src/wire/failures.ts';
import { levelOf } from '../../src/wire/messages/read-level.ts';

interface Machine {
  readonly term: number;
  revision(): number;
  query(query: AnyQuery): AnyQueryResult;
  apply(operation: Operation): Reply;
}

/** A client of a state machine without a cluster. */
export function machineClient(machine: Machine): KvClient {
  const { term } = machine;
  return {
    read: async ({ query, level }) => {
      const result = machine.query(query);
      if (result.type === 'failure') throw fromFailure(result.failure);
      return { term, revision: machine.revision(), level: levelOf(level), ageMs: 0, result };
    },
    write: async ({ operation }) => {
      const reply = machine.apply(operation);
      if (reply.type === 'failure') throw fromFailure(reply.failure);
      return { term, reply };
    },
  };
}
