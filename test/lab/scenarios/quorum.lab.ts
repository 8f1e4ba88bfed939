/**
 * Quorum on DRBD 9: a write needs two disks or a recorded sole copy, and a writer that has neither
 * is replaced without fencing.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LabCluster } from '../cluster.ts'
import type { Lab } from '../index.ts'
import { readSum, write } from './data.ts'
import { createJournal } from './journal.ts'
import { isolate, rejoin } from './partitions.ts'
import { diskfulNodes, hasNoDifferences, isEqual, isRedundant, writesAlone } from './replicas.ts'
import { type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
let lab: Lab
let cluster: LabCluster
beforeAll(async () => {
  storage = await startStorageCluster('quorum')
  ;({ cluster, lab } = storage)
})
afterAll(() => storage?.[Symbol.asyncDispose]())

const keelson = (command: string) => storage.keelson(command)
const run = (command: string) => cluster.run(...command.split(' '))
const host = (name: string) => lab.host(name)
const untilNoQuorum = (volume: string, node: string) =>
  cluster.untilVolume(volume, ({ status }) =>
    status.replicas.some(
      (one: { node: string; replication?: { quorum?: boolean } }) =>
        one.node === node && one.replication?.quorum === false,
    ),
  )

describe('three replicas', () => {
  let sum: string

  it('start in sync, and accept a write on one node', async () => {
    await keelson('volume create data --size 256MiB --replicas 3 --pool fast')
    const volume = await cluster.untilVolume('data', isEqual)
    expect(volume.status.replicas).toHaveLength(3)
    await keelson('volume attach data --node n1')
    sum = await write(host('n1'), 'data', 'first')
  })

  it('accept writes while one node has no power', async () => {
    await storage.whilePoweredOff('n3', async () => {
      sum = await write(host('n1'), 'data', 'two of three')
    })
    await cluster.untilVolume('data', isEqual)
  })

  it('accept no writes from a partitioned node until it reconnects', async () => {
    lab.cut('n1', 'n2')
    lab.cut('n1', 'n3')
    await host('n1').waitFor('drbdsetup status data --verbose | grep -q quorum:no')

    let isWritten = false
    const writing = write(host('n1'), 'data', 'after the cut').then((written) => {
      isWritten = true
      sum = written
    })

    await host('n2').waitFor('drbdsetup status data --verbose | grep -q quorum:yes')
    expect(isWritten).toBe(false)
    lab.heal('n1', 'n2')
    lab.heal('n1', 'n3')
    await writing
    await cluster.untilVolume('data', isEqual)
  })

  it('serve all data on another node after the primary loses power', async () => {
    // Its last report says that it lost its peers, which must not make their data count as old.
    await cluster.untilVolume('data', isRedundant)
    isolate(lab, 'n1')
    await untilNoQuorum('data', 'n1')
    await storage.whilePoweredOff('n1', async () => {
      rejoin(lab, 'n1')
      await storage.takeOver('data', 'n2')
      expect((await run('node delete n1 --lost --dry-run')).stdout).not.toMatch(/Lost volumes/)
      expect(await readSum(host('n2'), 'data')).toBe(sum)
      sum = await write(host('n2'), 'data', 'without n1')
    })
    await cluster.untilVolume('data', isEqual)
    await keelson('volume detach data')
    await keelson('volume attach data --node n1')
    expect(await readSum(host('n1'), 'data')).toBe(sum)
    await keelson('volume detach data')
    await keelson('volume delete data')
  })
})

describe('a mounted volume with a writer', () => {
  const journal = createJournal('files', true)

  it('restores from a snapshot with identical replicas', async () => {
    await keelson('volume create files --size 32MiB --class ext4')
    await storage.takeOver('files', 'n1')
    await journal.start(host('n1'))
    await cluster.untilVolume('files', hasNoDifferences)

    const before = [...journal.acknowledged]
    await storage.takeSnapshot('live', 'files')
    await journal.progress()
    expect((await keelson('snapshot show live')).snapshot.status.moment.replicasEqual).toBe(true)
    await keelson('snapshot restore live --name copy')
    await storage.expectEqualBytes('copy')
    await keelson('volume attach copy --node n3')
    await journal.expectRecords(host('n3'), 'copy', before)
    await keelson('volume detach copy')
    await keelson('volume delete copy')
  })

  it('writes again after a partition interrupts a snapshot', async () => {
    isolate(lab, 'n1')
    expect((await run('snapshot create torn --volume files')).code).toBe(6)
    await untilNoQuorum('files', 'n1')
    rejoin(lab, 'n1')
    await journal.progress()
    await cluster.untilVolume('files', isEqual)
  })

  it('fails over from a partitioned node, which rejoins without a reboot', async () => {
    await cluster.untilVolume('files', isRedundant)
    await storage.whilePartitioned('n1', async () => {
      await storage.takeOver('files', 'n2')
      await journal.start(host('n2'))
    })

    const { status } = await cluster.untilVolume('files', isEqual)
    expect(JSON.stringify(status.conditions)).not.toContain('SplitBrain')
    await journal.stop(host('n1'))
    await journal.stop(host('n2'))
    await storage.expectEqualBytes('files')
  })

  it('is not detached while it is mounted read-only, and the error names the mount', async () => {
    await host('n2').ok('mount -o ro /run/keelson/volumes/files /mnt/files')
    await keelson('volume detach files --no-wait')

    const refusal = async () => (await run('volume attach files --node n1')).stderr
    await expect.poll(refusal).toContain('mounted at /mnt/files')
    await host('n2').ok('umount /mnt/files')
    await storage.takeOver('files', 'n1')
    await journal.expectRecords(host('n1'), 'files', journal.acknowledged)
    await keelson('volume detach files')
  })

  it('resyncs after restoring or rolling back a snapshot whose replicas differ', async () => {
    await cluster.untilVolume('files', hasNoDifferences)
    await host('n3').ok(
      'dd if=/dev/urandom of=$(drbdadm sh-ll-dev files) bs=4k seek=8000 count=1 oflag=direct',
    )
    expect((await run('volume verify files --timeout 5m')).stdout).toContain('4KiB')
    await storage.takeSnapshot('unequal', 'files')
    await keelson('snapshot restore unequal --name copy')
    await storage.expectEqualBytes('copy')
    await keelson('volume delete copy')
    await keelson('snapshot rollback unequal')
    await storage.expectEqualBytes('files')
  })
})

describe('two replicas with a writer', () => {
  const journal = createJournal('pair', false)
  let writer: string
  let peer: string

  /** Stops the writer for a moment, so that the disks can be compared. */
  async function expectEveryWriteOnAllDisks(): Promise<void> {
    await cluster.untilVolume('pair', isRedundant)
    await journal.progress()
    await journal.stop(host(writer))
    await storage.expectEqualBytes('pair')
    await journal.start(host(writer))
  }

  it('stall when the peer loses power, and go on as a recorded sole copy', async () => {
    await keelson('volume create pair --size 32MiB --class pair')
    const volume = await cluster.untilVolume('pair', isEqual)
    expect(volume.status.replicas).toHaveLength(2)
    ;[writer = '', peer = ''] = diskfulNodes(volume)

    await keelson(`volume attach pair --node ${writer}`)
    await journal.start(host(writer))
    await cluster.untilVolume('pair', isRedundant)

    await host(peer).powerCut()
    await cluster.untilVolume('pair', writesAlone(writer))
    await journal.progress()
  })

  it('require two disks again once the peer has every write', async () => {
    await host(peer).boot()
    await cluster.startAgent(peer)
    await cluster.untilVolume('pair', isRedundant)
    expect(await host(writer).ok('drbdsetup show pair')).toMatch(/quorum-minimum-redundancy\s+2;/)
    await expectEveryWriteOnAllDisks()
  })

  it('acknowledge no write on one disk until a coordinator has recorded that', async () => {
    await cluster.coordinator.stop()
    lab.cut(writer, peer)
    await host(writer).waitFor('drbdsetup status pair --verbose | grep -q quorum:no')

    // The writer would have made 40 writes in this time.
    const countBefore = journal.acknowledged.length
    await delay(10_000)
    expect(journal.acknowledged).toHaveLength(countBefore)

    await cluster.startCoordinator()
    await journal.progress()
    expect((await keelson('volume show pair')).volume).toSatisfy(writesAlone(writer))

    lab.heal(writer, peer)
    await expectEveryWriteOnAllDisks()
  })

  it('fail over from a partitioned writer without fencing', async () => {
    await storage.whilePartitioned(writer, async () => {
      await storage.takeOver('pair', peer)
      await journal.start(host(peer))
    })
    ;[writer, peer] = [peer, writer]

    await cluster.untilVolume('pair', isEqual)
    await journal.stop(host(peer))
    await expectEveryWriteOnAllDisks()
  })

  it('keep every write while a replica is moved, added and removed', async () => {
    const spare = lab.hosts.find(({ name }) => name !== writer && name !== peer)!.name

    async function expectReplicasOn(...nodes: string[]): Promise<void> {
      await expectEveryWriteOnAllDisks()
      const { volume } = await keelson('volume show pair')
      expect(diskfulNodes(volume).sort()).toEqual(nodes.sort())
    }

    await keelson(`volume replica migrate pair --node ${peer} --to ${spare}`)
    await expectReplicasOn(writer, spare)
    await host(peer).waitFor('! drbdsetup status pair')

    await keelson(`volume replica add pair --node ${peer}`)
    await expectReplicasOn(writer, spare, peer)

    await keelson(`volume replica remove pair --node ${spare}`)
    await expectReplicasOn(writer, peer)
    await host(spare).waitFor('! drbdsetup status pair')
    await journal.stop(host(writer))
  })

  it('need --force to give up a sole copy, even after its node is confirmed off', async () => {
    const sum = await write(host(writer), 'pair', 'on both disks')
    await host(peer).powerCut()
    await write(host(writer), 'pair', 'to be given up')

    await storage.whilePoweredOff(writer, async () => {
      await host(peer).boot()
      await cluster.startAgent(peer)
      await cluster.untilNode(peer, 'ONLINE')
      await expect.poll(() => keelson(`node confirm-off ${writer} --reason test`)).toBeDefined()

      const refusal = async () => (await run(`volume attach pair --node ${peer}`)).stderr
      await expect.poll(refusal).toContain(`${writer} may have writes that ${peer} lacks`)
      expect(await host(peer).ok('drbdadm role pair')).toBe('Secondary')

      await keelson(`volume attach pair --node ${peer} --force`)
      expect(await readSum(host(peer), 'pair')).toBe(sum)
      await write(host(peer), 'pair', 'after the forced attach')
    })

    await cluster.untilVolume('pair', isRedundant)
    await storage.expectEqualBytes('pair')
  })
})

describe('a paused resync', () => {
  it('stays paused for a replica that is added later', async () => {
    await keelson('volume create paused --size 16MiB --replicas 2')
    const [node = ''] = diskfulNodes(await cluster.untilVolume('paused', isEqual))
    await keelson('volume sync suspend paused')
    await keelson('volume replica add paused --no-wait')

    const status = 'drbdsetup status paused --verbose'
    await host(node).waitFor(`[ $(${status} | grep -c resync-suspended:user) = 2 ]`)
    await keelson('volume sync resume paused')
    await storage.expectEqualBytes('paused')
  })
})
