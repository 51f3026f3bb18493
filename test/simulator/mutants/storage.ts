/** Mutants in storage. */
import type { Mutant } from './mutant.ts';

export const STORAGE: readonly Mutant[] = [
  {
    name: 'storage-check-skips-last-block',
    effect: 'When the log is checked again, corruption in its last block is not detected.',
    file: 'src/storage/log/log-check.ts',
    find: 'const next = verifyRecord(record, verifiedTo);',
    replace: `const isLast = records !== null && records.length < PAGE_RECORDS && record === records.at(-2);
    const next = isLast ? end : verifyRecord(record, verifiedTo);`,
    detector: { test: 'test/unit/storage/log-check.test.ts' },
  },
  {
    name: 'storage-cut-entry-returns',
    effect:
      'If a write that truncated the log is lost and later ones are not, the truncated entries count as part of the log, and the vote after them is lost.',
    file: 'src/storage/log/log-scan.ts',
    find: 'if (writes <= this.#writes) {',
    replace: 'if (writes === this.#writes) {',
    detector: { test: 'test/unit/storage/recovery.test.ts' },
  },
  {
    name: 'storage-full-disk-tried-again',
    effect:
      'A batch that failed because the disk was full is repeated until there is space. LevelDB then acknowledges it and all later ones, and loses them.',
    file: 'src/storage/log/log-store.ts',
    find: 'this.#engine.write({ deletes, puts }, (error) => { this.#deleteEpoch += epochStep; if (error === null) this.#onBatchDurable(state, truncation, compacted, isSmall); else this.#stopAfterFailure(error); this.#completeWrite(done); if (error === null && compacted !== null) this.#onCompacted(compacted.base.index); });',
    replace: `const attempt = (): void => {
      this.#engine.write({ deletes, puts }, (error) => {
        if (error !== null && /no space/i.test(error.message)) return attempt();
        this.#deleteEpoch += epochStep;
        if (error === null) this.#onBatchDurable(state, truncation, compacted, isSmall);
        else this.#stopAfterFailure(error);
        this.#completeWrite(done);
        if (error === null && compacted !== null) this.#onCompacted(compacted.base.index);
      });
    };
    attempt();`,
    detector: { test: 'test/unit/storage/log-store.test.ts' },
  },
  {
    name: 'storage-genesis-not-awaited',
    effect:
      'A genesis record counts as saved before it is durable. After a crash, an initial member does not know its cluster.',
    file: 'src/storage/data-directory.ts',
    find: 'await this.#parts.handle.files.replace(IDENTITY_FILE, encodeIdentity(identity));',
    replace: 'void this.#parts.handle.files.replace(IDENTITY_FILE, encodeIdentity(identity));',
    detector: { test: 'test/unit/storage/data-directory.test.ts' },
  },
  {
    name: 'storage-identity-before-watermark',
    effect:
      'The identity is created before the watermark. A crash in between leaves a directory without a watermark, which is rejected forever.',
    file: 'src/storage/data-directory.ts',
    find: `await files.replace(WATERMARK_FILE, initialWatermarkFile(chainStart(identity.incarnation)));
  await files.replace(IDENTITY_FILE, encodeIdentity(identity));`,
    replace: `await files.replace(IDENTITY_FILE, encodeIdentity(identity));
  await files.replace(WATERMARK_FILE, initialWatermarkFile(chainStart(identity.incarnation)));`,
    detector: { test: 'test/property/sim/disk/crash-points.test.ts' },
  },
  {
    name: 'storage-inspection-writes',
    effect: 'An inspection writes to the inspected directory, so examining corruption changes it.',
    file: 'src/storage/offline/offline-directory.ts',
    find: 'this.files = new OverlayFiles(new NodeFileEngine(dir));',
    replace: 'this.files = new NodeFileEngine(dir);',
    detector: { test: 'test/property/storage/offline.test.ts' },
  },
  {
    name: 'storage-loss-cut-as-torn',
    effect:
      'Only the watermark, which lags behind, determines the end of the log. A corrupt block after it is removed like an incomplete write, although it was acknowledged.',
    file: 'src/storage/log/recovery-checks.ts',
    find: "matches: ({ scan }) => scan.stop.kind === 'corrupt',",
    replace:
      "matches: ({ scan, requiredIndex }) => scan.stop.kind === 'corrupt' && scan.end.index < requiredIndex,",
    also: [
      {
        file: 'src/storage/log/recovery-checks.ts',
        find: "matches: ({ scan, requiredIndex }) => scan.end.index < requiredIndex || scan.stop.kind === 'gap',",
        replace: 'matches: ({ scan, requiredIndex }) => scan.end.index < requiredIndex,',
      },
      {
        file: 'src/storage/log/recovery-checks.ts',
        find: 'matches: ({ scan, watermark, record }) => !matchesScannedHashChain(scan, watermark?.end) || !matchesScannedHashChain(scan, record?.end),',
        replace: 'matches: ({ scan, watermark, record }) => !matchesScannedHashChain(scan, watermark?.end),',
      },
      {
        file: 'src/storage/log/recovery-checks.ts',
        find: 'const requiredIndex = Math.max(watermark?.end.index ?? 0, record?.end.index ?? 0);',
        replace: 'const requiredIndex = watermark?.end.index ?? 0;',
      },
    ],
    detector: { test: 'test/unit/storage/recovery.test.ts' },
  },
  {
    name: 'storage-lost-batches-accepted',
    effect:
      'The counts of writes are not compared, so a database that has lost its last batches opens without an error. The node votes twice.',
    file: 'src/storage/log/recovery-checks.ts',
    find: 'matches: ({ watermark, record }) => (record?.writes ?? 0) < (watermark?.writes ?? 0),',
    replace: 'matches: ({ watermark, record }) => record === null && (watermark?.writes ?? 0) > 0,',
    detector: { test: 'test/unit/storage/recovery.test.ts' },
  },
  {
    name: 'storage-renewal-keeps-incarnation',
    effect:
      'A node that has lost its data rejoins as the same member, and votes again in terms in which it has voted.',
    file: 'src/storage/data-directory.ts',
    find: 'this.#identity = await writeInitialFiles(handle, options.nodeId, options.randomBytes, replaces);',
    replace: `const incarnation = Buffer.from(this.#identity.incarnation, 'hex');
      this.#identity = await writeInitialFiles(handle, options.nodeId, () => incarnation, replaces);`,
    detector: { test: 'test/property/sim/disk/renewal.test.ts' },
  },
  {
    name: 'storage-rot-is-served',
    effect:
      'A block with a wrong checksum is used if its numbers are plausible. A flipped bit changes a value, and replicas differ.',
    file: 'src/storage/log/block-codec.ts',
    find: "if (state.kind !== 'valid') return state;",
    replace: "if (state.kind === 'unsupported') return state;",
    detector: { test: 'test/unit/storage/bit-flips.test.ts' },
  },
  {
    name: 'storage-small-batches-unrecorded',
    effect:
      'Small batches never advance the watermark. If a disk loses them, the node does not notice, and votes and acknowledges as if it had them.',
    file: 'src/storage/log/watermark.ts',
    find: 'this.#unrecorded += isSmall ? 1 : LARGE_BATCH_POINTS;',
    replace: 'this.#unrecorded += isSmall ? 0 : LARGE_BATCH_POINTS;',
    detector: { simulator: { minutes: 0.3, kinds: ['lying-disk'] } },
  },
  {
    name: 'storage-state-record-only-with-votes',
    effect:
      'The state record is only written when the term or vote changes. The end of the log is no longer recorded, and every restart reports a loss.',
    file: 'src/storage/log/log-store.ts',
    find: '{ key: stateKey(state.end.index), value: encodeState(state) },',
    replace:
      '...(write.hardState === null ? [] : [{ key: stateKey(state.end.index), value: encodeState(state) }]),',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'storage-tables-unchecked',
    effect:
      'LevelDB opens its tables without a check before. Some kinds of corruption end the process, again after each restart.',
    file: 'src/storage/disk/local-disk.ts',
    find: 'if (corruption !== null) throwOrWarnOnCorruption(this.path, corruption, options.onHarmlessCorruption);',
    replace: '',
    detector: { test: 'test/unit/storage/corrupt-tables.test.ts' },
  },
  {
    name: 'storage-truncated-block-stays',
    effect:
      'A truncation in the middle of a block leaves the next block in the database. Replaced entries return in reads and after a restart.',
    file: 'src/storage/log/log-store.ts',
    find: 'const deletes = await keysFrom(this.#engine, block.previous.index + 1);',
    replace: 'const deletes = await keysFrom(this.#engine, block.end.index + 2);',
    detector: { simulator: { snapshots: 'never', kinds: ['stale-leader'] } },
  },
  {
    name: 'storage-truncated-entries-cached',
    effect:
      'The cache keeps a block after a truncation in it. A follower that is behind receives entries that are no longer in the log.',
    file: 'src/storage/log/log-reader.ts',
    find: 'for (const block of this.#cache.values()) if (block.end.index >= from) this.#evict(block);',
    replace:
      'for (const block of this.#cache.values()) if (block.previous.index >= from) this.#evict(block);',
    detector: { simulator: { snapshots: 'never', kinds: ['stale-leader'] } },
  },
  {
    name: 'storage-truncation-ends-the-process',
    effect:
      'A truncated log is mistaken for a failed write. A healthy node ends each time its entries are replaced.',
    file: 'src/storage/log/log-store.ts',
    find: 'else this.#stopAfterFailure(error);',
    replace:
      "else this.#stopAfterFailure(error); if (truncation !== null) this.#stopAfterFailure(new Error('the log was truncated'));",
    detector: { simulator: { extras: 'never', load: 'light' } },
  },
  {
    name: 'storage-trusted-before-wrong-is-gone',
    effect:
      'A node considers its state as correct again before the wrong snapshots are deleted. After a crash in between, it starts from one of them.',
    file: 'src/storage/data-directory.ts',
    find: 'await this.#wrapDiskErrors(() => this.#snapshots.deleteAllExcept(new Set([snapshot.id]))); await this.#updateIdentityFile({ distrusted: null });',
    replace: `await this.#updateIdentityFile({ distrusted: null });
    await this.#wrapDiskErrors(() => this.#snapshots.deleteAllExcept(new Set([snapshot.id])));`,
    detector: { test: 'test/property/sim/disk/quarantine.test.ts' },
  },
  {
    name: 'storage-vote-forgotten',
    effect:
      'A write without a vote of its own stores the term and deletes the earlier vote. After a crash the node votes again in that term, and two leaders can be elected.',
    file: 'src/storage/log/log-store.ts',
    find: 'hardState: write.hardState ?? this.#state.hardState,',
    replace: 'hardState: write.hardState ?? { term: this.#state.hardState.term, votedFor: null },',
    detector: { simulator: { snapshots: 'never', load: 'light' } },
  },
  {
    name: 'storage-watermark-lowered-late',
    effect:
      'A truncation does not wait until the watermark is lowered. A crash in between looks like a loss, and the node never starts again.',
    file: 'src/storage/log/watermark.ts',
    find: 'this.#afterPendingWrite(() => this.#writeWatermarkFile(done));',
    replace: 'this.#afterPendingWrite(() => { this.#writeWatermarkFile(() => {}); done(); });',
    detector: { test: 'test/unit/storage/watermark.test.ts' },
  },
  {
    name: 'storage-watermark-runs-ahead',
    effect:
      'The watermark includes a batch before it is written. After a power cut the node finds less than the watermark says, and never starts again.',
    file: 'src/storage/log/log-store.ts',
    find: 'const epochStep = deletes.length > 0 ? 1 : 0;',
    replace: `const epochStep = deletes.length > 0 ? 1 : 0;
    this.#watermark.onBatchDurable({ writes: state.writes, end: state.end, isSmall });`,
    detector: { test: 'test/unit/storage/watermark.test.ts' },
  },
];
