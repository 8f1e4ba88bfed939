/**
 * The life of a replicated volume, with its data checked after every step: it is made, used, fails
 * over, loses its link, power and disk, grows, is kept and brought back, copied and moved. Three
 * hosts with real kernels, the real agent in each; every order is given by the command line.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { FULL_MATRIX, type Lab, startLab } from '../index.ts'
import { readSum, write } from './data.ts'
import { itInFull } from './in-full.ts'
import { diskfulNodes, isEqual, isRedundant, writesAlone } from './replicas.ts'

/** Kinds of pools; LAB_POOLS names others. */
const KINDS = (process.env.LAB_POOLS ?? (FULL_MATRIX ? 'LVM_THIN ZFS_THIN' : 'ZFS_THIN')).split(' ')

/** Scripts that print the bytes allocated to the only volume of a node. */
const ZFS_USED = 'zpool sync && zfs list -Hp -t volume -o referenced'
const LVM_USED = "dmsetup status --target thin | awk '{ print $5 * 512 }'"

describe.each(KINDS)('a replicated volume in %s pools', (kind) => {
  let lab: Lab
  let cluster: LabCluster

  /** Checksum of what was written last. */
  let sum: string

  beforeAll(async () => {
    lab = await startLab({ name: `replicated-${kind.toLowerCase()}` })
    cluster = await startLabCluster(lab)
    await makePool('n1')
    await makePool('n2')
  })
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]()
    await lab?.[Symbol.asyncDispose]()
  })

  const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '10m')
  const host = (name: string) => lab.host(name)
  const makePool = (name: string) =>
    keelson(`pool create fast --node ${name} --kind ${kind} --disks ${host(name).disk('d1')}`)

  /** It is given up where hosts are so busy that writers would wait too long; then ask again. */
  const takeSnapshot = async (name: string, volume: string) => {
    const create = ['snapshot', 'create', name, '--volume', volume, '--timeout', '10m']
    for (let tries = 0; (await cluster.run(...create)).code !== 0; tries++) {
      expect(tries).toBeLessThan(5)
      await cluster.run('snapshot', 'delete', name, '--timeout', '10m')
    }
  }

  it('starts in sync on two nodes without an initial resync', async () => {
    await keelson('volume create data --size 128MiB --replicas 2 --pool fast')
    const { volume } = await keelson('volume show data')
    expect(volume.status.phase).toBe('VOLUME_PHASE_READY')
    expect(diskfulNodes(volume).sort()).toEqual(['n1', 'n2'])
  })

  it('is attached on one node at a time', async () => {
    await keelson('volume attach data --node n1')
    sum = await write(host('n1'), 'data', 'first')
    const second = await cluster.run('volume', 'attach', 'data', '--node', 'n2')
    expect(second.code).toBe(6)
    expect(second.stderr).toContain('is attached on n1')
  })

  it('fails over to the other node with its data', async () => {
    await keelson('volume detach data')
    await keelson('volume attach data --node n2')
    expect(await readSum(host('n2'), 'data')).toBe(sum)
    sum = await write(host('n2'), 'data', 'second')
  })

  it('goes on as a sole copy while the replication link is cut, and resyncs afterwards', async () => {
    lab.cut('n1', 'n2')
    sum = await write(host('n2'), 'data', 'while cut')
    expect((await keelson('volume show data')).volume).toSatisfy(writesAlone('n2'))
    lab.heal('n1', 'n2')
    await cluster.untilVolume('data', isRedundant)
    await keelson('volume detach data')
    await keelson('volume attach data --node n1')
    expect(await readSum(host('n1'), 'data')).toBe(sum)
  })

  it('survives a power cut of its primary', async () => {
    sum = await write(host('n1'), 'data', 'before the cut')
    await host('n1').powerCut()
    await cluster.untilNode('n1', 'OFFLINE')

    // DRBD 9 needs no fencing here, which `quorum.lab.ts` covers.
    if (!process.env.LAB_DRBD9_KO) {
      const careful = await cluster.run('volume', 'attach', 'data', '--node', 'n2')
      expect(careful.stderr).toContain('may still write')
    }

    await expect.poll(() => keelson('node confirm-off n1')).toBeDefined()
    await keelson('volume attach data --node n2')
    expect(await readSum(host('n2'), 'data')).toBe(sum)
    sum = await write(host('n2'), 'data', 'without n1')
  })

  it('is not written by a replaced primary that boots without a coordinator', async () => {
    await cluster.coordinator.stop()
    await host('n1').boot()
    await cluster.startAgent('n1')

    // The link appears when the agent has given up waiting for the peer, which refuses it.
    await host('n1').waitFor('test -e /run/keelson/volumes/data')
    await host('n1').ok('sleep 3; drbdadm role data | grep ^Secondary')

    await cluster.startCoordinator()
    await cluster.untilVolume('data', isRedundant)
  })

  it('stalls without a coordinator until its peer has booted again', async () => {
    await cluster.coordinator.stop()
    await host('n1').powerCut()

    let isWritten = false
    const writing = write(host('n2'), 'data', 'without a coordinator').then((written) => {
      isWritten = true
      sum = written
    })

    await host('n1').boot()
    await host('n2').waitFor('drbdadm cstate data | grep -x -e WFConnection -e Connecting')
    expect(isWritten).toBe(false)

    await cluster.startAgent('n1')
    await writing
    await host('n1').waitFor('drbdadm dstate data | grep -x UpToDate/UpToDate')
    await cluster.startCoordinator()
    await cluster.untilVolume('data', isRedundant)
  })

  it('grows while it is in use', async () => {
    await keelson('volume update data --size 192MiB')
    expect(await host('n2').ok('blockdev --getsize64 /run/keelson/volumes/data')).toBe(
      String(192 * 2 ** 20),
    )
    expect(await readSum(host('n2'), 'data')).toBe(sum)

    // What was added is copied once, in the background.
    await cluster.untilVolume('data', isEqual)
  })

  it('can be rolled back to a snapshot, and copied from one', async () => {
    await takeSnapshot('before', 'data')
    const kept = sum
    await write(host('n2'), 'data', 'a mistake')
    await keelson('snapshot restore before --name copy')
    await keelson('volume attach copy --node n1')
    expect(await readSum(host('n1'), 'copy')).toBe(kept)
    await keelson('volume detach copy')
    await keelson('volume delete copy')
    await keelson('volume detach data')
    await keelson('snapshot rollback before')
    await keelson('volume attach data --node n1')
    expect(await readSum(host('n1'), 'data')).toBe(kept)
    await keelson('volume detach data')
    await keelson('volume attach data --node n2')
    expect(await readSum(host('n2'), 'data')).toBe(kept)
    await keelson('snapshot delete before')
  })

  itInFull('can be cloned from an unreplicated volume', async () => {
    await keelson('volume create alone --size 64MiB --node n1 --pool fast')
    const written = await write(host('n1'), 'alone', 'one copy')
    await keelson('volume clone alone --name safe --size 96MiB --replicas 2')
    await cluster.untilVolume('safe', isEqual)
    await keelson('volume attach safe --node n2')
    expect(await readSum(host('n2'), 'safe')).toBe(written)

    for (const volume of ['safe', 'alone']) {
      await keelson(`volume detach ${volume}`)
      await keelson(`volume delete ${volume}`)
    }
  })

  itInFull('has its files in a snapshot that is taken while it is mounted', async () => {
    await keelson('volume create files --size 64MiB --replicas 2 --pool fast')
    await keelson('volume attach files --node n1')

    const written = await host('n1').ok(`
      set -e; cd /run/keelson/volumes; mkdir -p /mnt/used /mnt/copy
      mkfs.ext4 -q files; mount files /mnt/used
      head -c 4M /dev/urandom >/mnt/used/letter; sha256sum </mnt/used/letter`)

    await takeSnapshot('mounted', 'files')
    await keelson('snapshot restore mounted --name copy')
    await keelson('volume attach copy --node n1')

    const kept = await host('n1').ok(`
      mount /run/keelson/volumes/copy /mnt/copy && sha256sum </mnt/copy/letter
      umount /mnt/copy; touch /mnt/used/more && umount /mnt/used`)

    expect(kept).toBe(written)
    for (const volume of ['copy', 'files']) await keelson(`volume detach ${volume}`)

    for (const gone of ['volume delete copy', 'snapshot delete mounted', 'volume delete files']) {
      await keelson(gone)
    }
  })

  itInFull('moves a replica to another node, and leaves nothing on the old one', async () => {
    await makePool('n3')
    const began = Date.now()
    await keelson('volume replica migrate data --node n1 --to n3')

    // Every 100 ms the module cuts a request short, and that chunk is written although it is zeros.
    const cutBytes = ((Date.now() - began) / 100) * 64 * 1024
    await keelson('volume detach data')
    await keelson('volume attach data --node n3')
    expect(await readSum(host('n3'), 'data')).toBe(sum)
    expect((await host('n1').sh('test -e /dev/drbd/by-res/data')).exitCode).toBe(1)

    // Of 192 MiB only some 20 were ever written, and the copy takes no more room.
    const mostBytes = Math.min(48 * 2 ** 20 + cutBytes, 160 * 2 ** 20)

    // The pool is asked, because agents do not report a change of less than 16 MiB.
    const allocatedBytes = Number(await host('n3').ok(kind.startsWith('ZFS') ? ZFS_USED : LVM_USED))
    expect(allocatedBytes).toBeGreaterThan(0)
    expect(allocatedBytes).toBeLessThan(mostBytes)
  })

  itInFull('resyncs the source of a cancelled move, which DRBD 8.4 had retired', async () => {
    await keelson('volume sync suspend data')
    await keelson('volume replica migrate data --node n2 --to n1 --no-wait')
    await host('n1').waitFor('drbdadm cstate data | grep -E "Connected|Sync"')
    sum = await write(host('n3'), 'data', 'during a move')

    const { move } = (await keelson('volume show data')).volume.status
    await keelson(`operation cancel ${move.operation}`)
    await keelson('volume sync resume data')
    await cluster.untilVolume('data', isRedundant)

    await keelson('volume detach data')
    await keelson('volume attach data --node n2')
    expect(await readSum(host('n2'), 'data')).toBe(sum)
  })

  itInFull('has its replicas verified block by block', async () => {
    await keelson('volume verify data')
    const { volume } = await keelson('volume show data')
    const { comparedNodes, finishedAt, outOfSyncBytes = 0 } = volume.status.verification
    expect(finishedAt).toBeDefined()
    expect(comparedNodes.sort()).toEqual(['n2', 'n3'])
    expect(Number(outOfSyncBytes)).toBe(0)
  })

  it('is deleted everywhere', async () => {
    await keelson('volume detach data')
    await keelson('volume delete data')

    for (const { name } of lab.hosts) {
      expect(await host(name).ok('find /run/keelson/volumes -type l || true')).toBe('')
    }
  })
})
