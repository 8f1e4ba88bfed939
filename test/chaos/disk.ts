/** Mounts a small in-memory file system for disk-full tests. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'

/** A mounted disk. */
export interface SmallDisk {
  readonly path: string
  /** Takes all room there is; the returned function gives it back. */
  fill(): Promise<() => Promise<void>>
  unmount(): void
}

const SIZE_MIB = 320

/** Mounts an empty one; only root can. */
export async function mountDisk(path: string): Promise<SmallDisk> {
  await mkdir(path)
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SIZE_MIB}m`, 'none', path])
  return {
    path,
    async fill() {
      const ballast = join(path, 'ballast')
      // Ends when there is no room any more, which is no failure here.
      spawnSync('dd', ['if=/dev/zero', `of=${ballast}`, 'bs=64k'], { stdio: 'ignore' })
      return () => rm(ballast)
    },
    unmount: () => void execFileSync('umount', ['-l', path]),
  }
}
