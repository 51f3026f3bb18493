/** The action of `export keys --lost`. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { shellQuote } from '../../wire/bytes/printable.ts';
import { QuorateError } from '../../wire/errors.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { readLostState } from '../../server/restore/inspection/lost-state.ts';
import { NOT_A_DATA_DIRECTORY_HINT } from '../../server/restore/inspection/offline-directory.ts';
import type { CommandContext } from '../command/context.ts';
import { bytesToJson, toPrintableJson } from '../terminal/bytes-text.ts';
import { replaceFile } from '../terminal/files.ts';
import { formatFirstLine, formatKeyLine, LAST_LINE } from './key-lines.ts';
import { compareKeys, type Difference } from './lost-keys.ts';

/** Rejects with CORRUPT if the folder is damaged, after it has written what can be read. */
export async function exportLostKeys(
  { db, out, printNotice, interrupt }: CommandContext,
  file: string,
  { lost: folder, prefix = '' }: { readonly lost: string; readonly prefix?: string },
): Promise<void> {
  if (file !== '-') for (const name of [file, `${file}.conflicts`]) requireNewFile(name);
  // The client learns the id of the cluster with its first request.
  await db.txn({ do: [] });
  using state = await readLostState(folder, db.status().clusterId).catch((error: unknown) =>
    rethrowWithFolderHint(folder, error),
  );
  const atRevision = (await db.txn({ do: [] })).revision;
  const counts = { lost: 0, conflict: 0, deleted: 0, coordination: 0 };
  async function* lines(wanted: 'lost' | 'conflict'): AsyncGenerator<string> {
    yield formatFirstLine(state.revision);
    const current = db.scan({ prefix, includeInternal: true }, { atRevision });
    for await (const each of compareKeys(state.records(Buffer.from(prefix)), current, state)) {
      interrupt?.throwIfAborted();
      const kind = parseWaitQueue(Buffer.from(each.key).toString()) === null ? each.kind : 'coordination';
      if (wanted === 'lost') note(kind, each);
      if (kind === wanted && each.kind !== 'deleted')
        yield formatKeyLine({ remainingMs: undefined, ...each.record });
    }
    yield LAST_LINE;
  }
  function note(kind: keyof typeof counts, { key }: Difference): void {
    counts[kind] += 1;
    if (kind === 'deleted') printNotice(`deleted only in the folder: ${toPrintableJson(bytesToJson(key))}`);
  }
  if (file === '-') for await (const line of lines('lost')) await out.write(line);
  else await replaceFile(file, lines('lost'));
  const { lost: exported, conflict: conflicts, deleted, coordination } = counts;
  if (deleted > 0)
    printNotice('an import deletes nothing: remove the keys above with quorate delete, if they should go');
  if (conflicts > 0) {
    if (file !== '-') await replaceFile(`${file}.conflicts`, lines('conflict'));
    const where =
      file === '-'
        ? 'Name a FILE to get their values'
        : `${file}.conflicts has their values; importing it overwrites what the cluster has`;
    const verb = state.sharedRevision === null ? 'may have' : 'has';
    printNotice(
      `keys that were left out because the cluster ${verb} changed or deleted them too: ${conflicts}. ${where}`,
    );
  }
  if (coordination > 0)
    printNotice(
      `keys of locks and queues that were left out: ${coordination}; quorate snapshot save FILE --data ${shellQuote(folder)} saves everything`,
    );
  if (state.sharedRevision === null)
    printNotice(
      'it is not known where the folder and the cluster parted, so all keys were compared. Check the result: the cluster may have deleted or added a key later',
    );
  if (exported > 0)
    printNotice('import soon: quorate import overwrites what clients write to these keys after this export');
  const sentence = `exported ${exported} ${exported === 1 ? 'key' : 'keys'} that the cluster lacks or has in an older version`;
  if (file === '-') printNotice(sentence);
  else
    await out.printOne({ json: { exported, conflicts, deleted }, raw: String(exported), cells: [sentence] });
  if (state.damage.length > 0) throw damageError(folder, state.damage);
}

/** An earlier export may be the last copy of the writes of a folder that was removed. */
function requireNewFile(name: string): void {
  if (!existsSync(name)) return;
  const hint = 'name another FILE, or move this one away: it may have the writes of another folder';
  throw new QuorateError('INVALID_ARGUMENT', `${name} exists already`, { details: { hint } });
}

/** Replaces the hints that are meant for the data directory of a stopped node. */
async function rethrowWithFolderHint(folder: string, error: unknown): Promise<never> {
  if (
    !QuorateError.is(error) ||
    (error.code !== 'DATA_LOCKED' && error.details.hint !== NOT_A_DATA_DIRECTORY_HINT)
  )
    throw error;
  const isEmptied =
    /^lost(?:\.\d+)?$/u.test(path.basename(folder)) &&
    (await readdir(folder).catch(() => null))?.length === 0;
  const hint = isEmptied
    ? `it is empty; remove the folder itself, so that quorate doctor stops reporting it: rmdir ${shellQuote(folder)}`
    : 'leave the node running, and name the folder DIR/lost in its data directory DIR; quorate doctor shows which nodes keep one';
  throw new QuorateError(error.code, error.message, { details: { hint }, cause: error });
}

function damageError(folder: string, damage: readonly string[]): QuorateError {
  const hint =
    'the export has what could be read, and may be incomplete or wrong; prefer the folder of another old node';
  return new QuorateError('CORRUPT', `${folder} is damaged: ${damage.join('; ')}`, { details: { hint } });
}
