import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { GetCaStatusResponse, RotateCaResponse } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../../testing/index.ts'

const keyOf = (...secrets: string[]): string => ['keelson-archive-key-1:c1', ...secrets].join(':')
const [OLDEST = '', PRESENT = ''] = ['0', '1'].map((digit) => digit.repeat(64))

let cluster: FakeCluster
let path: string
/** The secret of the rotation, and the saved key at the moment of that request. */
let rotation: { secret: string | undefined; saved: string } | undefined

beforeAll(async () => {
  cluster = await createFakeCluster()
  path = join(cluster.directory, 'archive-c1.key')
  cluster.services = {
    cluster: {
      revealArchiveKey: async () => ({ key: keyOf(PRESENT) }),
      getCaStatus: async () => GetCaStatusResponse.fromPartial({ status: { current: {} } }),
      async rotateCa({ archiveSecret: secret }) {
        rotation = { secret, saved: await readFile(path, 'utf8').catch(() => '') }
        return RotateCaResponse.fromPartial({})
      },
    },
  }
})
beforeEach(async () => {
  rotation = undefined
  await rm(path, { recursive: true, force: true })
})
afterAll(() => cluster.close())

function rotate(...flags: string[]) {
  const env = { ...cluster.env, KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
  return cluster.run(['cluster', 'ca', 'rotate', '--no-wait', ...flags], { env })
}

it('saves a new secret privately before the cluster uses it, beside the earlier ones', async () => {
  await writeFile(path, keyOf(OLDEST))

  expect(await rotate()).toMatchObject({ code: 0 })
  expect(rotation!.saved).toBe(`${keyOf(rotation!.secret!, PRESENT, OLDEST)}\n`)
  expect((await stat(path)).mode & 0o777).toBe(0o600)
})

it('refuses to rotate if it cannot save the secret, and says why', async () => {
  await mkdir(path)

  const { code, stderr } = await rotate()
  expect(code).not.toBe(0)
  expect(stderr).toMatch(/the CA was not rotated.*cannot write .*archive-c1.key.*EISDIR/s)
  expect(rotation).toBeUndefined()
})

it('saves nothing in a dry run', async () => {
  await rotate('--dry-run')
  await expect(stat(path)).rejects.toThrow('ENOENT')
})
