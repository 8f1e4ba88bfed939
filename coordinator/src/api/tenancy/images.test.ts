import { describe, expect, it } from 'vitest'
import { startCluster } from './fixture.ts'

const { ask } = await startCluster()
const url = 'https://images.example/debian.qcow2'
const sha256 = 'ab'.repeat(32)

describe('CreateImage', () => {
  it.each([
    [{ url: 'file:///srv/debian.qcow2', sha256 }, 'INVALID_ARGUMENT', 'spec.url: is not a URL'],
    [
      { url: 'https://me:secret@a/b', sha256 },
      'INVALID_ARGUMENT',
      'spec.url: must not contain a user or',
    ],
    [{ url }, 'INVALID_ARGUMENT', 'spec: a checksum is required: set one of sha256 and sha512'],
    [{ url, sha512: sha256 }, 'INVALID_ARGUMENT', 'spec.sha512: "abab'],
    [{ url, sha256 }, 'FAILED_PRECONDITION', 'no online node has qemu-img'],
  ])('refuses an image with the spec %j', async (spec, code, message) => {
    const refused = ask('CreateImage', { name: 'debian', spec })
    await expect(refused).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
    await expect(refused).rejects.not.toThrow('secret')
  })

  it('does not let a tenant create an image from a URL, although the tenant may list images', async () => {
    const shop = { tenant: 'shop' }
    const refused = ask('CreateImage', { name: 'debian', spec: { url, sha256 } }, shop)
    await expect(refused).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    expect(await ask('ListImages', {}, shop)).toEqual({ resourceVersion: expect.any(String) })
  })
})

it('refuses a volume name that is reserved for cached images', async () => {
  const name = 'image-00000001-00000002'
  const refused = ask('CreateVolume', { name, spec: { sizeBytes: String(2 ** 20) } })
  await expect(refused).rejects.toThrow('is reserved for cached images')
})
