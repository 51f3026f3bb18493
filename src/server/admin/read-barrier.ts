/**
 * An empty linearizable read. Once it is served, the node has applied every write that was acknowledged
 * before the read was sent.
 */
export const READ_BARRIER = {
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [] },
} as const;
