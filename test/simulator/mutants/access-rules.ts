import type { Detector, Mutant } from './mutant.ts';

const SIMULATED: Detector = { simulator: { load: 'light', kinds: ['other-rules'] } };

/** Mutants in the server's access rules. */
export const ACCESS_RULES: readonly Mutant[] = [
  {
    name: 'server-rules-anyone-administers',
    effect:
      'Members, transfers, snapshots and the status need no permission. Every named principal saves all keys.',
    file: 'src/server/admin/node-admin.ts',
    find: 'const denial = this.node.access.check(sender, permission, operation);',
    replace: "const denial = this.node.access.check({ principal: 'node' }, permission, operation);",
    detector: { test: 'test/unit/server/admin/node-admin.test.ts' },
  },
  {
    name: 'server-rules-compare-is-no-read',
    effect:
      'Comparisons of a transaction need no permission to read. A principal finds out hidden values by comparing.',
    file: 'src/ops/touched-keys.ts',
    find: 'const touched = step.when.map(({ target }) => toReadAccess(target));',
    replace: 'const touched: TouchedKeys[] = [];',
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-conflict-shows-record',
    effect:
      'A write with a condition needs no permission to read. A principal that may only write learns the present record from the CONFLICT.',
    file: 'src/ops/touched-keys.ts',
    find: "return 'conditions' in write && write.conditions.length > 0;",
    replace: 'return false;',
    also: [
      {
        file: 'src/kv/operations/execute-operations.ts',
        find: 'row === undefined || denial ?',
        replace: 'row === undefined ?',
      },
    ],
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-fence-of-any-lock',
    effect:
      'A write with a fence needs no permission on the lock. A principal writes as the holder of a lock that it cannot take.',
    file: 'src/ops/touched-keys.ts',
    find: "if (write.fence !== undefined) touches.push({ does: 'read', key: write.fence.waitQueue, isPrefix: true });",
    replace: '',
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-lease-shows-keys',
    effect: 'A lease is shown to every principal, with the names of its keys.',
    file: 'src/server/loop/clients/read-responses.ts',
    find: 'raft.clusterTimeMs, request)',
    replace: 'raft.clusterTimeMs)',
    detector: { test: 'test/property/server/authorization-in-loop.property.test.ts' },
  },
  {
    name: 'server-rules-previous-is-no-read',
    effect:
      'Previous values need no permission to read. A principal that may only write reads the value that it replaces.',
    file: 'src/ops/touched-keys.ts',
    find: "if ('returnPrevious' in write && write.returnPrevious) return true;",
    replace: '',
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-reads-unchecked',
    effect: 'Reads need no permissions. A principal reads every key.',
    file: 'src/server/loop/clients/client-requests.ts',
    find: 'permissions?.check(requiredPermissionsForQuery(request.query))',
    replace: 'permissions?.check([])',
    detector: SIMULATED,
  },
  {
    name: 'server-rules-second-branch-free',
    effect:
      'The second branch of a transaction needs no permissions. A principal reads and writes everything with a comparison that fails.',
    file: 'src/ops/touched-keys.ts',
    find: '[...step.do, ...step.otherwise]',
    replace: 'step.do',
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-sequential-put-checks-one-key',
    effect: 'A sequential put needs the permission to write one key, but creates another one behind it.',
    file: 'src/ops/put.ts',
    find: "({ key, sequential }) => [{ does: 'write', key, isPrefix: sequential }]",
    replace: "({ key }) => [{ does: 'write', key }]",
    detector: { test: 'test/property/server/authorization.property.test.ts' },
  },
  {
    name: 'server-rules-token-of-any-lock',
    effect:
      'Verifying a fencing token needs no permission on the lock. A principal learns whether any lock is held.',
    file: 'src/kv/access/required-permissions.ts',
    find: 'const spec = QUERY_SPECS[query.type];',
    replace: "if (query.type === 'fenceVerify') return NOTHING; const spec = QUERY_SPECS[query.type];",
    detector: { test: 'test/property/server/authorization-in-loop.property.test.ts' },
  },
  {
    name: 'server-rules-credential-not-logged',
    effect: 'The log has no credentials. A write takes effect although its token was revoked before it.',
    file: 'src/wire/log/envelope.ts',
    find: 'credential: sender.credential,',
    replace: "credential: '',",
    detector: SIMULATED,
  },
  {
    name: 'server-rules-watch-goes-on',
    effect: 'A watch continues after the access rules have taken its right away.',
    file: 'src/server/loop/clients/connections.ts',
    find: 'this.watches.recheckPermissions();',
    replace: '{}',
    detector: SIMULATED,
  },
  {
    name: 'server-rules-watch-of-any-range',
    effect: 'A watch needs no permissions. A principal gets the changes of every key.',
    file: 'src/kv/access/required-permissions.ts',
    find: "return [{ permission: 'read', keys }];",
    replace: 'return NOTHING;',
    detector: { test: 'test/property/server/authorization-in-loop.property.test.ts' },
  },
  {
    name: 'server-rules-writes-unchecked',
    effect:
      'Only the leader checks a write, before the log. A write takes effect after the loss of its permission.',
    file: 'src/kv/operations/execute-operations.ts',
    find: 'permissions?.check(requiredPermissions(operation))',
    replace: 'permissions?.check([])',
    detector: SIMULATED,
  },
];
