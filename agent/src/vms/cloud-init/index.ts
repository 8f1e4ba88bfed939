/**
 * Writes cloud-init seed disks. They are rebuilt at each VM start, so they need no persistent
 * storage.
 */
import { chmod } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import { makePublicDirectory } from '../../storage/pools/index.ts'
import { buildIsoImage } from './iso9660.ts'

/** By this label cloud-init finds them. */
const LABEL = 'cidata'

/** Files on a seed, by name. */
export type SeedFiles = Readonly<Record<string, string>>

/** Where a seed is. Names of volumes have no dot, so none can be in the way. */
export function seedPath(deviceDirectory: string, name: string): string {
  return join(deviceDirectory, '.seeds', name)
}

/** Makes a seed. Users write passwords into them: only root can read it. */
export async function writeSeed(path: string, files: SeedFiles): Promise<void> {
  const directory = dirname(path)
  await makePublicDirectory(directory)

  // QEMU is not root on most nodes; libvirt grants it this one file, which it must be able to
  // reach.
  await chmod(directory, 0o711)
  await writeFileDurably(path, buildIsoImage(LABEL, files))
}
