/** Backups of LVM and ZFS pools on a real kernel, with restic and an S3 server. */
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { createClient, seedTarget, tasks } from '../../backups/client.ts'
import { SOURCE, type TestNode } from '../../backups/node.ts'
import { type S3Server, startSeaweedFs } from '../../backups/seaweedfs.ts'
import { expectSeededRunToRestore } from '../../backups/seeded-run.ts'
import { type Lab, OUTSIDE, startLab } from '../index.ts'
import { openHarnesses } from '../storage/remote.ts'

const SIZE = 4 * 2 ** 20

let lab: Lab
let s3: S3Server
let harnesses: Awaited<ReturnType<typeof openHarnesses>>

beforeAll(async () => {
  s3 = await startSeaweedFs()
  lab = await startLab({ name: 'backups', hosts: 1, image: 'tools', memoryMiB: 1280, disks: [] })
  harnesses = await openHarnesses(lab.host('n1'), ['dm_thin_pool', 'dm_snapshot', 'zfs'])
})
afterAll(async () => {
  await lab?.[Symbol.asyncDispose]()
  await s3?.[Symbol.asyncDispose]()
})

async function createNode(kind: 'LVM' | 'LVM_THIN' | 'ZFS' | 'ZFS_THIN'): Promise<TestNode> {
  const node = await harnesses.backupNode(kind)
  onTestFinished(() => node.close())
  return node
}

async function createTarget(prefix: string): Promise<BackupTargetAccess> {
  await seedTarget((path, data) => s3.put(`${prefix}/${path}`, data))
  return s3.target(prefix, OUTSIDE)
}

it.each(['LVM_THIN', 'ZFS_THIN'] as const)(
  'restores every backup of %s after random changes, deletions and kills',
  { timeout: 3_600_000 },
  async (kind) => {
    const options = { rounds: 6, victims: ['restic'], resticMs: 4_000 } as const
    await expectSeededRunToRestore(await createNode(kind), await createTarget(kind), options)
  },
)

it('restores a full backup of thick LVM to thick LVM and ZFS', async () => {
  const target = await createTarget('thick')
  const lvm = await createNode('LVM')
  await lvm.write(8192, 100_000, 'thick')
  await createClient(lvm, target).backUp('thick', SIZE)

  for (const node of [lvm, await createNode('ZFS')]) {
    expect(await createClient(node, target).restore('thick', SIZE)).toBe(
      await lvm.checksum(SOURCE, SIZE),
    )
  }
})

it("a backup releases a thin pool's metadata snapshot if a crashed agent left it, but not if another program holds it", async () => {
  const node = await createNode('LVM_THIN')
  const client = createClient(node, await createTarget('reserved'))
  const device = node.paths.pool.path.replaceAll('-', '--').replace('/', '-')
  const reserve = `dmsetup message ${device}-tpool 0 reserve_metadata_snap`
  await node.snapshot('one')
  await lab.host('n1').ok(reserve)
  expect(await client.ok(tasks.upload('one', SIZE))).toMatchObject({ canBeBase: false })
  await lab.host('n1').ok(`touch ${node.paths.stateDirectory}/${device}.metadata-snapshot`)
  expect(await client.ok(tasks.upload('one', SIZE))).toMatchObject({ canBeBase: true })
  await lab.host('n1').ok(reserve)
})
