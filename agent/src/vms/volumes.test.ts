import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposableSync, openSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { whyDiskUnusable } from './volumes.ts'

const DISK = { name: 'root', volume: 'web-root', bus: 'Virtio', isReadOnly: false } as const

it('refuses a volume as a writable disk while another process has it open', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-volumes-'))
  const device = join(directory.path, DISK.volume)
  expect(await whyDiskUnusable(DISK, directory.path)).toBe('ENOENT')
  writeFileSync(device, 'data')
  expect(await whyDiskUnusable(DISK, directory.path)).toBeUndefined()

  const other = spawn('sleep', ['60'], { stdio: [openSync(device, 'r'), 'ignore', 'ignore'] })
  await once(other, 'spawn')

  try {
    expect(await whyDiskUnusable(DISK, directory.path)).toBe(`open by process ${other.pid} (sleep)`)
    expect(await whyDiskUnusable({ ...DISK, isReadOnly: true }, directory.path)).toBeUndefined()
  } finally {
    other.kill()
  }
})
