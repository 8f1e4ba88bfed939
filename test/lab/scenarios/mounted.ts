/** What every driver has to keep in a snapshot of a volume whose file system is mounted. */
import { expect } from 'vitest'
import { DATA, MIB, OTHER, SNAP } from '../../../agent/src/storage/pools/conformance/harness.ts'
import type { PoolConfig, StorageDriver } from '../../../agent/src/storage/pools/index.ts'

/** Runs a tool where the pool is; resolves to its output. */
type Run = (file: string, ...args: string[]) => Promise<string>

/** Takes a snapshot right after a file was written, and looks for the file in it. */
export async function expectFilesInSnapshot(
  run: Run,
  driver: StorageDriver,
  pool: PoolConfig,
): Promise<void> {
  const sizeBytes = 64 * MIB
  await driver.preparePool(pool)

  const { devicePath } = await driver.ensureVolume(pool, { ...DATA, sizeBytes })
  const written = await run(
    'sh',
    '-c',
    `mkdir -p /mnt/used /mnt/copy && mkfs.ext4 -q ${devicePath} && mount ${devicePath} /mnt/used &&
      head -c 4M /dev/urandom >/mnt/used/letter && sha256sum </mnt/used/letter`,
  )

  await driver.createSnapshot(pool, SNAP)

  const wanted = { ...OTHER, sizeBytes, sourceSnapshotUid: SNAP.uid }
  const copy = await driver.ensureVolume(pool, wanted)
  const kept = await run(
    'sh',
    '-c',
    `mount ${copy.devicePath} /mnt/copy && sha256sum </mnt/copy/letter
      umount /mnt/copy; touch /mnt/used/more && umount /mnt/used`,
  )

  expect(kept).toBe(written)
}
