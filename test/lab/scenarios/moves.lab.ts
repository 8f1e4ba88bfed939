/** Volumes and their snapshots move between thin LVM and ZFS, and keep their checksums. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, startLab } from '../index.ts'
import { readSum, write } from './data.ts'

const MIB = 2 ** 20

describe('moves between thin LVM on n1 and ZFS on n2', () => {
  let lab: Lab
  let cluster: LabCluster
  const sums = { plain: '', mirrored: '', 'plain-old': '', 'mirrored-old': '' }
  const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '10m')
  const createPool = (node: string, name: string, kind: string, disk: string) =>
    keelson(
      `pool create ${name} --node ${node} --kind ${kind} --disks ${lab.host(node).disk(disk)}`,
    )

  async function checksum(node: string, volume: string): Promise<string> {
    await keelson(`volume attach ${volume} --node ${node}`)
    const sum = await readSum(lab.host(node), volume)
    await keelson(`volume detach ${volume}`)
    return sum
  }

  beforeAll(async () => {
    lab = await startLab({ name: 'moves', hosts: 2 })
    cluster = await startLabCluster(lab)
    await createPool('n1', 'fast', 'LVM_THIN', 'd1')
    await keelson(
      'class create drbd --replicas 1 --always-replicated --drbd-option net.ping-timeout=40',
    )

    // LVM rounds this size up to whole extents, and ZFS does not.
    await keelson('volume create plain --size 30MiB')
    await keelson('volume create mirrored --size 30MiB --class drbd')

    for (const name of ['plain', 'mirrored'] as const) {
      await keelson(`volume attach ${name} --node n1`)
      sums[`${name}-old`] = await write(lab.host('n1'), name, `old ${name}`)
      await keelson(`snapshot create ${name}-old --volume ${name}`)
      sums[name] = await write(lab.host('n1'), name, `new ${name}`)
      await keelson(`volume detach ${name}`)
    }

    await createPool('n2', 'fast', 'ZFS_THIN', 'd1')
  })
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]()
    await lab?.[Symbol.asyncDispose]()
  })

  it.each([
    ['n1', 'n2'],
    ['n2', 'n1'],
  ])('drains %s to %s', async (from, to) => {
    await keelson(`node drain ${from}`)

    for (const name of ['plain', 'mirrored'] as const) {
      expect(await checksum(to, name)).toBe(sums[name])
      const { replicas } = (await keelson(`snapshot show ${name}-old`)).snapshot.status
      expect(replicas).toMatchObject([{ node: to }])
      expect(Number(replicas[0].allocatedBytes ?? 0)).toBeLessThan(12 * MIB)
      await keelson(`snapshot restore ${name}-old --name restored`)
      expect(await checksum(to, 'restored')).toBe(sums[`${name}-old`])
      await keelson('volume delete restored')
    }

    await keelson(`node resume ${from}`)
  })

  it('a snapshot rollback also restores the data of a replica that was added after the snapshot', async () => {
    await keelson('volume replica add mirrored --node n2')
    await keelson('snapshot rollback mirrored-old')
    expect(await checksum('n2', 'mirrored')).toBe(sums['mirrored-old'])
  })

  it('a volume keeps its data and snapshot through moves to thick ZFS, thick LVM and back', async () => {
    await createPool('n2', 'thick', 'ZFS', 'd2')
    await createPool('n1', 'thick', 'LVM', 'd2')
    await keelson('volume replica migrate plain --node n1 --pool thick')
    await keelson('volume replica migrate plain --node n2 --pool thick')
    await keelson('volume replica migrate plain --node n1 --pool fast')
    expect(await checksum('n2', 'plain')).toBe(sums.plain)
    await keelson('snapshot rollback plain-old')
    expect(await checksum('n2', 'plain')).toBe(sums['plain-old'])
  })
})
