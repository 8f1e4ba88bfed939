import { WatchType } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, samplePool } from '../../testing/index.ts'

const CREATE = 'pool create local --node n1 --kind LVM --disks /dev/sdb'
let cluster: FakeCluster
let revealed: number

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  let storagePool = samplePool()
  revealed = 0
  cluster.services = {
    pools: {
      async createStoragePool({ spec }) {
        storagePool = { ...storagePool, spec }
        const status = { ...storagePool.status!, phase: 1 } as const
        return { storagePool: { ...storagePool, status }, diskPlans: [] }
      },
      async *watchStoragePools() {
        yield { type: WatchType.WATCH_TYPE_MODIFIED, storagePool, resourceVersion: 9n }
      },
      async revealRecoveryKey() {
        revealed++
        return { storagePool, recoveryKey: 'the-key' }
      },
    },
  }
})

it('"pool create --encrypted" prints the recovery key of the new pool', async () => {
  expect((await cluster.run(`${CREATE} --encrypted`)).stdout).toMatch(/Recovery key: +the-key/)
  const { stdout } = await cluster.run(`${CREATE} --encrypted --tang http://tang=abc -o json`)
  expect(JSON.parse(stdout)).toMatchObject({
    recoveryKey: 'the-key',
    storagePool: { spec: { encryption: { tang: [{ url: 'http://tang', thumbprint: 'abc' }] } } },
  })
})

it.each([
  [`${CREATE} --encrypted --no-wait`, 0, 'keelson pool recovery-key show n1/local'],
  [`${CREATE} --encrypted -o name`, 0, 'keelson pool recovery-key show n1/local'],
  ['pool recovery-key show local -o name', 2, 'would not show the key'],
  [`${CREATE} --tang http://tang=abc`, 2, '--tang requires --encrypted'],
  [`${CREATE} --encrypted --tang http://tang`, 2, 'URL=THUMBPRINT'],
])(
  '"%s" does not fetch the recovery key, which can be revealed only once',
  async (command, code, message) => {
    expect(await cluster.run(command)).toMatchObject({
      code,
      stderr: expect.stringContaining(message),
    })
    expect(revealed).toBe(0)
  },
)
