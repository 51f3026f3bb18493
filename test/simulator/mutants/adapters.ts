/** Mutants in the adapters of HTTP and etcd. */
import type { Mutant } from './mutant.ts';

export const ADAPTERS: readonly Mutant[] = [
  {
    name: 'adapter-etcd-header-ahead-of-records',
    effect:
      'A range that needs several reads has the revision of the last one in its header. A client that watches from there misses changes.',
    file: 'src/etcd/calls/kv/revision-reader.ts',
    find: 'if (this.revision === 0) this.revision = revision;',
    replace: 'this.revision = revision;',
    detector: { test: 'test/unit/etcd/range-header.test.ts' },
  },
  {
    name: 'adapter-etcd-range-always-local',
    effect:
      'Every range is read from the state of one node. A client of etcd does not see a write that was acknowledged before.',
    file: 'src/etcd/calls/kv/range.ts',
    find: 'isSerializable: request.serializable',
    replace: 'isSerializable: true',
    detector: { simulator: { protocols: 'all', minutes: 0.2 } },
  },
  {
    name: 'adapter-etcd-lock-ignores-holder',
    effect: "etcd's Lock and Campaign succeed at once although another client is ahead in the wait queue.",
    file: 'src/etcd/calls/wait-queue.ts',
    find: 'queue.count === 1',
    replace: 'queue.count >= 1',
    detector: { test: 'test/unit/etcd/wait-queue.test.ts' },
  },
  {
    name: 'adapter-http-condition-dropped',
    effect: 'A PUT with ifRevision is unconditional. It overwrites the write of another client.',
    file: 'src/wire/operations/key-conditions.ts',
    find: "if (modRevision !== undefined && modRevision > 0) conditions.push({ type: 'revision', modRevision });",
    replace: '',
    detector: { simulator: { protocols: 'all', size: 3, watches: 'never', minutes: 0.2 } },
  },
  {
    name: 'adapter-http-revision-of-creation',
    effect:
      "A GET gives a key's first revision as its last one. A conditional write with that revision never succeeds.",
    file: 'src/server/protocols/http/kv.ts',
    find: "headers['quorate-mod-revision'] = record.modRevision;",
    replace: "headers['quorate-mod-revision'] = record.createRevision;",
    detector: { simulator: { protocols: 'all', minutes: 0.2 } },
  },
];
