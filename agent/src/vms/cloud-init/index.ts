/**
 * Writes cloud-init seed disks. They are rebuilt at each VM start, so they need no persistent
 * storage.
 */
import { chmod } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import { makePublicDirectory } from '../../storage/pools/index.ts'
import { buildIsoImage } from './iso9660.ts'

/** The file system label by which cloud-init recognizes a NoCloud seed. */
const LABEL = 'cidata'

/** Files on a seed, by name. */
export type SeedFiles = Readonly<Record<string, string>>

/** The path of a seed. Volume names contain no dot, so ".seeds" cannot collide with a volume. */
export function seedPath(deviceDirectory: string, name: string): string {
  return join(deviceDirectory, '.seeds', name)
}

/** Writes a seed image that only root can read, because it can contain passwords. */
export async function writeSeed(path: string, files: SeedFiles): Promise<void> {
  const directory = dirname(path)
  await makePublicDirectory(directory)

  // QEMU is usually not root. libvirt gives it the file, but it must also traverse the directory.
  await chmod(directory, 0o711)
  await writeFileDurably(path, buildIsoImage(LABEL, files))
}
