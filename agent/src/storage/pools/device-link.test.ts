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

  it('is kept when links to the backing volume or another DRBD device are removed, and is deleted when its own target is named', async () => {
    await removeDeviceLink(directory, { name: 'data', uid: 'volume-a' })
    await removeLinkTo(directory, 'data', '/dev/drbd1001')
    expect(await readlink(join(directory, 'data'))).toBe('/dev/drbd1000')
    await removeLinkTo(directory, 'data', '/dev/drbd1000')
    await expect(readlink(join(directory, 'data'))).rejects.toThrow('ENOENT')
  })
})
