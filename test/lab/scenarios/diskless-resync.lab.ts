/** Resyncs on DRBD 9 under a writer that has no complete replica of its own. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { AGENT_DATA } from '../cluster.ts'
import type { LabHost } from '../index.ts'
import { readSum, write } from './data.ts'
import { isolate, rejoin } from './partitions.ts'
import { diskfulNodes, isEqual } from './replicas.ts'
import { PATIENT, type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
beforeAll(async () => {
  const options = { poolKind: 'FILE_THIN', hasLinbitTools: true } as const
  storage = await startStorageCluster('diskless-resync', options)
  await storage.keelson('cluster settings set replication.heal-after=1h')

  // At this rate, a full sync takes about half a minute.
  await storage.keelson(
    `class create slow --replicas 2 --access remote ${PATIENT} --drbd-option disk.c-max-rate=1M`,
  )
})
afterAll(() => storage?.[Symbol.asyncDispose]())

/** Creates a volume with two replicas, and attaches it on the third node. */
async function attachDiskless(volume: string, size = '32MiB') {
  const { cluster, keelson, lab } = storage
  await keelson(`volume create ${volume} --size ${size} --class slow`)

  const [source = '', stale = ''] = diskfulNodes(await cluster.untilVolume(volume, isEqual))
  const writer = lab.hosts.find(({ name }) => name !== source && name !== stale)!
  await storage.takeOver(volume, writer.name)
  await write(writer, volume, 'on both replicas')
  return { source, stale, writer }
}

/**
 * Keeps the volume open, and writes 20 new blocks a second after its first 8 MiB. Returns the
 * function that stops this, and that throws if a write has failed.
 */
function startAppending(writer: LabHost, volume: string): () => Promise<void> {
  const script = `
    exec 3<> <(:)
    until [ -e /tmp/${volume}.stop ]; do printf %4096s $((++block)); read -t 0.05 -u 3 || true; done |
      dd of=/run/keelson/volumes/${volume} bs=4k seek=2048 iflag=fullblock oflag=direct conv=nocreat,notrunc`

  const appending = writer.sh(script, { timeoutMs: 900_000 })

  return async () => {
    await writer.ok(`touch /tmp/${volume}.stop`)
    expect(await appending).toMatchObject({ exitCode: 0 })
  }
}

/** Waits until DRBD on the writer has compared the data of the peer with its own. */
function untilCompared(writer: LabHost, volume: string, peer: string): Promise<unknown> {
  const isCompared = `conn-name:${peer} .*peer-disk:(UpToDate|Consistent|Outdated)`
  return writer.waitFor(`drbdsetup events2 --now ${volume} | grep -E '${isCompared}'`)
}

it('lets the writer write to every block while a thin resync is paused', async () => {
  const { cluster, keelson } = storage
  const { writer } = await attachDiskless('paused', '64MiB')

  // After the 8 MiB of data, the resync collects discards for a minute, and shows no progress.
  await keelson(`volume replica add paused --node ${writer.name} --no-wait`)
  await writer.waitFor('drbdsetup status paused | grep "SyncTarget.* done:1[2-9]"')
  await writer.ok('sleep 3')
  await keelson('volume sync suspend paused')
  await writer.waitFor('! drbdsetup status paused | grep replication:SyncTarget')
  expect(await writer.ok('drbdsetup status paused')).toContain('replication:PausedSyncT')

  const fill = 'dd if=/dev/urandom of=/run/keelson/volumes/paused bs=1M count=64 oflag=direct'
  await writer.ok(`${fill} iflag=fullblock conv=nocreat,notrunc`, { timeoutMs: 180_000 })
  await writer.waitFor('drbdsetup show paused | grep "rs-discard-granularity.*65536"')

  await keelson('volume sync resume paused')
  await cluster.untilVolume('paused', isEqual)
  await storage.expectEqualBytes('paused')
})

it("keeps a stale replica away from a writer until the writer's new disk has synced", async () => {
  const { cluster, keelson, lab } = storage
  const { source, stale, writer } = await attachDiskless('shared', '48MiB')
  const stopAppending = startAppending(writer, 'shared')

  // On an emulated CPU, DRBD's attach can hang until the peers reconnect. They may then need a
  // resync themselves, so the pause must wait until the writer's own resync runs.
  await keelson(`volume replica add shared --node ${writer.name} --no-wait`)
  await writer.waitFor('drbdsetup status shared | grep replication:SyncTarget')

  // The pause keeps the writer's resync from ending before the stale replica returns.
  await keelson('volume sync suspend shared')
  await writer.waitFor('drbdsetup status shared | grep replication:PausedSyncT')

  isolate(lab, stale)
  const sum = await write(writer, 'shared', 'on one replica')

  // The replica returns as UpToDate, because it cannot reach the source.
  lab.heal(writer.name, stale)
  await writer.ok('sleep 10')
  expect(await writer.ok('drbdsetup status shared')).toContain(`${stale} connection:Connecting`)
  expect(await readSum(writer, 'shared')).toBe(sum)

  lab.heal(source, stale)
  await keelson('volume sync resume shared')
  await cluster.untilVolume('shared', isEqual)
  await stopAppending()
  await storage.expectEqualBytes('shared')
})

/** Reboots a replica of a new volume. It misses writes, and then reaches only the busy writer. */
async function rebootCutFromSource(volume: string) {
  const { source, stale, writer } = await attachDiskless(volume)

  await storage.whilePoweredOff(stale, async () => {
    await write(writer, volume, 'on one replica')
    storage.lab.cut(source, stale)
  })

  const stopAppending = startAppending(writer, volume)
  await untilCompared(writer, volume, stale)
  return { source, stale, stopAppending, writer }
}

function untilUnmarked(node: string, volume: string): Promise<unknown> {
  const isUnmarked = `! drbdsetup status ${volume} --statistics | grep out-of-sync:[1-9]`
  return storage.lab.host(node).waitFor(isUnmarked)
}

it('gives every write to a rebooted replica that meets the writer before its sync source', async () => {
  const { cluster, lab } = storage
  const { source, stale, stopAppending } = await rebootCutFromSource('rebooted')

  lab.heal(source, stale)
  await cluster.untilVolume('rebooted', isEqual)
  await stopAppending()

  // DRBD can skip a write as the resync ends. The source's agent then resends the marked block.
  await untilUnmarked(source, 'rebooted')
  await storage.expectEqualBytes('rebooted')
})

/**
 * Lets a resync skip writes, and leaves the source's agent frozen, so that it cannot resend them.
 * DRBD after 9.3.3 must skip none. Returns the checksum of the complete data.
 */
async function skipWrites(volume: string) {
  const { cluster, lab } = storage
  const { source, stale, stopAppending, writer } = await rebootCutFromSource(volume)

  // DRBD skips seconds of writes if the writer is the target's newest peer, and the target has the
  // default option, which Debian's tools cannot change. A running agent would restore the option.
  await cluster.signalAgent(stale, 'STOP')
  await lab.host(stale).ok(`
    drbdadm disconnect ${volume}:${writer.name} && drbdadm del-peer ${volume}:${writer.name}
    sed -i /resync-without-replication/d ${AGENT_DATA}/drbd/${volume}.res
    drbdadm adjust ${volume}`)
  await lab.host(stale).waitFor(`drbdsetup status ${volume} | grep role:Primary`)

  await cluster.signalAgent(source, 'STOP')
  lab.heal(source, stale)
  await lab.host(stale).waitFor(`drbdsetup status ${volume} | grep " disk:UpToDate"`)
  await stopAppending()
  await cluster.signalAgent(stale, 'CONT')

  const allWrites = await storage.readBackingSum(source, volume)
  const hasSkipped = (await storage.readBackingSum(stale, volume)) !== allWrites
  const version = await writer.ok('cat /sys/module/drbd/version')
  expect(hasSkipped, `DRBD ${version} skips writes`).toBe(/^9\.3\.[0-3]\b/.test(version))

  return { allWrites, source, stale }
}

it('resends skipped writes to a replica that has become the writer meanwhile', async () => {
  const { allWrites, source, stale } = await skipWrites('promoted')

  await storage.keelson('volume detach promoted')
  await storage.takeOver('promoted', stale)
  await storage.cluster.signalAgent(source, 'CONT')

  await expect.poll(() => storage.readBackingSum(stale, 'promoted')).toBe(allWrites)
  await storage.expectEqualBytes('promoted')
})

it('resends skipped writes after a reconnect has dropped their marks', async () => {
  const { allWrites, source, stale } = await skipWrites('dropped')

  const connection = `dropped:${stale}`
  await storage.lab
    .host(source)
    .ok(`drbdadm disconnect ${connection} && drbdadm connect ${connection}`)
  await untilUnmarked(source, 'dropped')
  await storage.cluster.signalAgent(source, 'CONT')

  await expect.poll(() => storage.readBackingSum(stale, 'dropped')).toBe(allWrites)
  await storage.expectEqualBytes('dropped')
})

it('keeps a writer from resyncing from a stale replica after it loses its sync source', async () => {
  const { cluster, keelson, lab } = storage
  const { source, stale, writer } = await attachDiskless('syncing')
  const stopAppending = startAppending(writer, 'syncing')

  let sum = ''
  await storage.whilePoweredOff(stale, async () => {
    sum = await write(writer, 'syncing', 'on one replica')
    await keelson(`volume replica add syncing --node ${writer.name} --no-wait`)
    await writer.waitFor('drbdsetup status syncing | grep replication:SyncTarget')

    isolate(lab, source)
    await writer.waitFor('! drbdsetup status syncing | grep peer-disk:UpToDate')
  })

  await untilCompared(writer, 'syncing', stale)
  expect(await writer.ok('drbdsetup status syncing')).not.toContain('peer-disk:UpToDate')

  rejoin(lab, source)
  await cluster.untilVolume('syncing', isEqual)
  await stopAppending()

  expect(await readSum(writer, 'syncing')).toBe(sum)
  await storage.expectEqualBytes('syncing')
})

it('gives every write to the replica that a diskless writer lost last and regained last', async () => {
  const { lab } = storage
  const { source: last, stale: first, writer } = await attachDiskless('regained')
  const untilDisk = (node: string, state: string) =>
    lab.host(node).waitFor(`drbdsetup status regained | grep " disk:${state}"`)

  lab.cut(writer.name, first)
  await write(writer, 'regained', 'on one replica')
  await untilDisk(first, 'Outdated')

  // Without the writer, the replicas resync with each other.
  lab.cut(writer.name, last)
  await untilDisk(first, 'UpToDate')
  await writer.waitFor('! drbdsetup status regained | grep peer-disk:UpToDate')

  // DRBD 9.3.3 resumes the writes without a new data generation, so `last` seems to have them too.
  lab.heal(writer.name, first)
  await write(writer, 'regained', 'on the other replica')
  const allWrites = await storage.readBackingSum(first, 'regained')

  lab.heal(writer.name, last)
  await expect.poll(() => storage.readBackingSum(last, 'regained')).toBe(allWrites)
  await storage.expectEqualBytes('regained')
})
