/**
 * What only DRBD 9 has: three replicas, quorum, witnesses. Part of the lab where `LAB_DRBD9_KO`
 * gives its hosts such a module.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LabCluster } from '../cluster.ts'
import type { Lab } from '../index.ts'
import { readSum, write } from './data.ts'
import { createJournal } from './journal.ts'
import { isolate, rejoin } from './partitions.ts'
import { connectedTo, diskfulNodes, hasNoDifferences, isEqual } from './replicas.ts'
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

describe('two replicas and a tiebreaker', () => {
  it('keep working with only one of the replicas', async () => {
    await keelson('volume create pair --size 32MiB --class pair')
    const volume = await cluster.untilVolume('pair', isEqual)
    expect(volume.status.replicas).toHaveLength(3)

    const [user = '', other = ''] = diskfulNodes(volume)
    await keelson(`volume attach pair --node ${user}`)
    await storage.whilePoweredOff(other, async () => {
      await write(host(user), 'pair', 'with the witness')
    })
    await cluster.untilVolume('pair', isEqual)
  })

  it('need --force to attach on a replica that rebooted without quorum, even after the primary is confirmed off', async () => {
    const [user = '', survivor = ''] = diskfulNodes(await cluster.untilVolume('pair', isEqual))
    const sum = await readSum(host(user), 'pair')
    await host(survivor).powerCut()
    await cluster.untilVolume('pair', connectedTo(survivor, false))
    await write(host(user), 'pair', 'to be given up')
    await storage.whilePoweredOff(user, async () => {
      // The tiebreaker misses the forced attach, and so keeps the generation that is given up.
      await host(survivor).boot()
      isolate(lab, survivor)
      await cluster.startAgent(survivor)
      await untilNoQuorum('pair', survivor)
      await expect.poll(() => keelson(`node confirm-off ${user} --reason test`)).toBeDefined()
      expect((await run(`volume attach pair --node ${survivor}`)).stderr).toContain('has no quorum')
      await expect
        .poll(() => keelson(`volume attach pair --node ${survivor} --force`))
        .toBeDefined()
      expect(await readSum(host(survivor), 'pair')).toBe(sum)
      await write(host(survivor), 'pair', 'without quorum')
      rejoin(lab, survivor)
    })
    await storage.expectEqualBytes('pair')
  })
})

describe('a paused resync', () => {
  it('stays paused for a replica that is added later', async () => {
    await keelson('volume create paused --size 16MiB --replicas 2 --no-tie-breaker')
    const [node = ''] = diskfulNodes(await cluster.untilVolume('paused', isEqual))
    await keelson('volume sync suspend paused')
    await keelson('volume replica add paused --no-wait')

    const status = 'drbdsetup status paused --verbose'
    await host(node).waitFor(`[ $(${status} | grep -c resync-suspended:user) = 2 ]`)
    await keelson('volume sync resume paused')
    await storage.expectEqualBytes('paused')
  })
})
