import { describe, expect, it } from 'vitest';
import { ResponseThrottle } from '../../../../../src/server/loop/reads/response-throttle.ts';
import { toReadRequest, type ReadRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { NEVER_FULL } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { from } from '../sender.ts';

const MIB = 1024 * 1024;
const QUERY = { type: 'get', keys: [] } as const;

/** Every response has the size of one MiB. A turn has room for eight of them, and for one of each principal. */
class RoomBench {
  readonly scheduler = newScheduler({ budgets: { reads: { maxUs: 8 * 4_096, maxPrincipalUs: 4_096 } } });
  readonly room = new ResponseThrottle(this.scheduler.reads, NEVER_FULL, (request) =>
    this.#response(request),
  );
  readonly answered: string[] = [];
  readonly requests = new Map<string, ReadRequest>();

  ask(connection: number, id: number, sender = from(connection)): void {
    const message = {
      type: 'read',
      id,
      timeoutMs: 1_000,
      level: 'local',
      minRevision: 0,
      query: QUERY,
    } as const;
    const request = toReadRequest(sender, message, 0);
    this.requests.set(`${connection}/${id}`, request);
    if (this.room.mayRespond(sender)) this.#response(request);
    else this.room.enqueue(request);
  }

  #response({ connection, principal, id }: ReadRequest): void {
    this.answered.push(`${connection}/${id}`);
    this.room.charge(principal, MIB);
  }

  /** Returns the clients that are answered in the next turn. */
  turn(): string[] {
    this.answered.length = 0;
    this.scheduler.beginTurn(0);
    this.scheduler.runStateTasks();
    return [...this.answered];
  }
}

describe('a principal with many requests', () => {
  it('gets its responses in order, one part per turn', () => {
    const bench = new RoomBench();
    for (let id = 1; id <= 3; id += 1) bench.ask(1, id);
    expect(bench.answered).toEqual(['1/1']);
    expect([bench.turn(), bench.turn(), bench.scheduler.hasWork]).toEqual([['1/2'], ['1/3'], false]);
  });

  it('shares each turn with other clients, and clients that have got less go first', () => {
    const bench = new RoomBench();
    for (let connection = 1; connection <= 10; connection += 1) {
      for (let id = 1; id <= 3; id += 1) bench.ask(connection, id);
    }
    const second = [1, 2, 3, 4, 5, 6, 7, 8].map((connection) => `${connection}/2`);
    expect(bench.turn()).toEqual(second);
    bench.ask(11, 1);
    expect(bench.turn()).toEqual(['9/1', '10/1', '11/1', '1/3', '2/3', '3/3', '4/3', '5/3']);
  });

  it('gets all responses soon, even if new clients arrive in every turn', () => {
    const bench = new RoomBench();
    for (let id = 1; id <= 3; id += 1) bench.ask(1, id);
    const had: string[] = [];
    for (let turn = 1; turn <= 5; turn += 1) {
      for (let connection = 2; connection <= 20; connection += 1) bench.ask(connection, turn);
      had.push(...bench.turn().filter((response) => response.startsWith('1/')));
    }
    expect(had).toEqual(['1/2', '1/3']);
  });

  it('cannot use up the share of other principals by opening many connections', () => {
    const bench = new RoomBench();
    for (let id = 1; id <= 5; id += 1) {
      for (let connection = 2; connection <= 40; connection += 1) {
        bench.ask(connection, id, { connection, principal: 'user:greedy' });
      }
    }
    for (let id = 1; id <= 5; id += 1) bench.ask(1, id);
    const had = [[...bench.answered], ...[1, 2, 3, 4].map(() => bench.turn())];
    expect(had.flat().filter((response) => response.startsWith('1/'))).toHaveLength(5);
  });

  it('gets no responses while its connection is congested, and then gets those that it has not cancelled', () => {
    const bench = new RoomBench();
    for (let id = 1; id <= 4; id += 1) bench.ask(1, id);
    bench.room.setSlow(from(1), true);
    expect([bench.scheduler.hasWork, bench.turn()]).toEqual([false, []]);
    const givenUp = bench.requests.get('1/2');
    if (givenUp !== undefined) givenUp.settled = true;
    bench.room.setSlow(from(1), false);
    expect([bench.scheduler.hasWork, bench.turn(), bench.turn()]).toEqual([true, ['1/3'], ['1/4']]);
  });
});
