import { describe, expect, it } from 'vitest';

import { ResponseThrottle } from '../../../../../src/server/loop/reads/response-throttle.ts';
import { type ReadRequest, toReadRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { NEVER_FULL } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { originOf } from '../sender.ts';

const MIB = 1024 * 1024;
const QUERY = { type: 'get', keys: [] } as const;

/**
 * Every response has the size of one MiB. A turn has room for eight of them, and for one of each principal.
 */
class RoomFixture {
  readonly scheduler = newScheduler({ budgets: { reads: { maxUs: 8 * 4_096, maxPrincipalUs: 4_096 } } });
  readonly room = new ResponseThrottle(this.scheduler.reads, NEVER_FULL, (request) =>
    this.#response(request),
  );
  readonly answered: string[] = [];
  readonly requests = new Map<string, ReadRequest>();

  ask(connection: number, id: number, sender = originOf(connection)): void {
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
    const fixture = new RoomFixture();
    for (let id = 1; id <= 3; id += 1) fixture.ask(1, id);
    expect(fixture.answered).toEqual(['1/1']);
    expect([fixture.turn(), fixture.turn(), fixture.scheduler.hasWork]).toEqual([['1/2'], ['1/3'], false]);
  });

  it('shares each turn with other clients, and clients that have got less go first', () => {
    const fixture = new RoomFixture();
    for (let connection = 1; connection <= 10; connection += 1) {
      for (let id = 1; id <= 3; id += 1) fixture.ask(connection, id);
    }
    const second = [1, 2, 3, 4, 5, 6, 7, 8].map((connection) => `${connection}/2`);
    expect(fixture.turn()).toEqual(second);
    fixture.ask(11, 1);
    expect(fixture.turn()).toEqual(['9/1', '10/1', '11/1', '1/3', '2/3', '3/3', '4/3', '5/3']);
  });

  it('gets all responses soon, even if new clients arrive in every turn', () => {
    const fixture = new RoomFixture();
    for (let id = 1; id <= 3; id += 1) fixture.ask(1, id);
    const had: string[] = [];
    for (let turn = 1; turn <= 5; turn += 1) {
      for (let connection = 2; connection <= 20; connection += 1) fixture.ask(connection, turn);
      had.push(...fixture.turn().filter((response) => response.startsWith('1/')));
    }
    expect(had).toEqual(['1/2', '1/3']);
  });

  it('cannot use up the share of other principals by opening many connections', () => {
    const fixture = new RoomFixture();
    for (let id = 1; id <= 5; id += 1) {
      for (let connection = 2; connection <= 40; connection += 1) {
        fixture.ask(connection, id, { connection, principal: 'user:greedy' });
      }
    }
    for (let id = 1; id <= 5; id += 1) fixture.ask(1, id);
    const had = [[...fixture.answered], ...[1, 2, 3, 4].map(() => fixture.turn())];
    expect(had.flat().filter((response) => response.startsWith('1/'))).toHaveLength(5);
  });

  it('gets no responses while its connection is congested, and then gets those that it has not cancelled', () => {
    const fixture = new RoomFixture();
    for (let id = 1; id <= 4; id += 1) fixture.ask(1, id);
    fixture.room.setSlow(originOf(1), true);
    expect([fixture.scheduler.hasWork, fixture.turn()]).toEqual([false, []]);
    const givenUp = fixture.requests.get('1/2');
    if (givenUp !== undefined) givenUp.settled = true;
    fixture.room.setSlow(originOf(1), false);
    expect([fixture.scheduler.hasWork, fixture.turn(), fixture.turn()]).toEqual([true, ['1/3'], ['1/4']]);
  });
});
