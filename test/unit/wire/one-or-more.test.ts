import { expect, test } from 'vitest';

import { decodeServerFrame, encodeServerMessages } from '../../../src/wire/messages/client-codec.ts';

const events = new Uint8Array([1, 2, 3]);

test.each([{ ids: [7] }, { ids: [7, 300, 8] }, { ids: [] }])(
  'an event for the watches $ids is unchanged by encoding and decoding',
  ({ ids }) => {
    const told = [{ type: 'events', ids, revision: 5, more: false, events }] as const;
    expect(decodeServerFrame(encodeServerMessages(told), { maxFrameBytes: 100 })).toEqual({
      ok: true,
      value: told,
    });
  },
);
