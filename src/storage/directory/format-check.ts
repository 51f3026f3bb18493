/**
 * Finds files of another format before anything is changed. LevelDB rewrites its files as soon as it is
 * opened.
 */

import { errorCodeOf } from '../../base/thrown.ts';
import { verifyChecksumHeader } from '../contract/checksum-header.ts';
import { unsupportedFormatError } from '../contract/errors.ts';
import type { DirectoryHandle } from '../contract/interfaces.ts';
import { decodeWatermarkFile, WATERMARK_FILE, WATERMARK_VERSION } from '../log/watermark-slots.ts';
import { SNAPSHOT_VERSION, snapshotIdFromFileName } from '../snapshots/manifest.ts';
import { ACCESS_FILE, ACCESS_FILE_VERSION } from './access-file.ts';
import { UNFINISHED_LOST_DIRECTORY } from './directory-inspection.ts';
import { DIRECTORY_VERSION, IDENTITY_FILE, READABLE_DIRECTORY_VERSIONS } from './identity.ts';
import { PEER_WRITE_COUNTS_FILE, PEER_WRITE_COUNTS_VERSION } from './peer-write-counts.ts';

/**
 * Rejects with FORMAT_UNSUPPORTED if an intact file among `names` has another format. One such file is
 * enough, so that a node does not repair the corrupt directory of another version.
 */
export async function assertKnownFormats(
  { files, path }: DirectoryHandle,
  names: readonly string[],
): Promise<void> {
  const manifests = names.filter(
    (name) => snapshotIdFromFileName(name) !== null && name.endsWith('.manifest'),
  );
  const versions: readonly (readonly [name: string, version: number])[] = [
    [IDENTITY_FILE, DIRECTORY_VERSION],
    [`${UNFINISHED_LOST_DIRECTORY}/${IDENTITY_FILE}`, DIRECTORY_VERSION],
    [WATERMARK_FILE, WATERMARK_VERSION],
    [ACCESS_FILE, ACCESS_FILE_VERSION],
    [PEER_WRITE_COUNTS_FILE, PEER_WRITE_COUNTS_VERSION],
    ...manifests.map((name) => [name, SNAPSHOT_VERSION] as const),
  ];
  for (const [name, version] of versions) {
    if (!names.some((each) => name === each || name.startsWith(`${each}/`))) continue;
    const file = await files.read(name).catch((error: unknown) => {
      // A bad sector in one snapshot must not prevent a start from the other one.
      if (manifests.includes(name) && errorCodeOf(error) === 'EIO') return null;
      throw error;
    });
    const other = file === null ? null : otherVersionOf(name, file, version);
    if (other === null) continue;
    const versionOf = name === IDENTITY_FILE ? 'directory' : undefined;
    throw unsupportedFormatError(`${path}/${name}`, other, version, versionOf);
  }
}

function otherVersionOf(name: string, file: Uint8Array, version: number): number | null {
  if (name === WATERMARK_FILE) return decodeWatermarkFile(file).unsupported;
  const status = verifyChecksumHeader(
    file,
    ...(name.endsWith(IDENTITY_FILE) ? READABLE_DIRECTORY_VERSIONS : [version]),
  );
  return status.kind === 'unsupported' ? status.version : null;
}
