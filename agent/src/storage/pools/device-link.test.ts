import { mkdtemp, readlink, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { removeDeviceLink, removeLinkTo } from './device-link.ts'

describe("a volume's symlink to a DRBD device", () => {
  let directory: string
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-links-'))
    await symlink('/dev/drbd1000', join(directory, 'data'))
  })
  afterEach(() => rm(directory, { recursive: true }))

  it('is removed only by a call that names this DRBD device, not by a call for the backing volume or another device', async () => {
    await removeDeviceLink(directory, { name: 'data', uid: 'volume-a' })
    await removeLinkTo(directory, 'data', '/dev/drbd1001')
    expect(await readlink(join(directory, 'data'))).toBe('/dev/drbd1000')
    await removeLinkTo(directory, 'data', '/dev/drbd1000')
    await expect(readlink(join(directory, 'data'))).rejects.toThrow('ENOENT')
  })
})
