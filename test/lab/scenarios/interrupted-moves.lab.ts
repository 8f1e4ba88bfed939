/**
 * Power cuts during a replica move on DRBD 9, under a writer. The node stays off until the cluster
 * has ended the move and restored redundancy by itself.
 */
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createJournal } from './journal.ts'
import { diskfulNodes, isEqual, isFullyConnected, isRedundant, upToDateNodes } from './replicas.ts'
import { PATIENT, type StorageCluster, startStorageCluster } from './storage-cluster.ts'

const WRITER = 'n1'
const VICTIM = 'n4'
/** Three faster writers would leave the emulated nodes no CPU time for the moves. */
const WRITE_PAUSE_SECONDS = 2
const SURVIVORS = ['n1', 'n2', 'n3']
/** One power cut hits three moves. Each volume is named after the victim's part in its move. */
const MOVES = [
  { volume: 'source', from: VICTIM, to: 'n3' },
  { volume: 'target', from: 'n3', to: VICTIM },
  { volume: 'third', from: 'n2', to: 'n3' },
] as const

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('interrupted-moves', { hosts: 4, poolKind: 'FILE_THIN' })

  // At this rate a copy takes about 100 s, so the power fails in the middle of it.
  await storage.keelson(
    `class create slow --replicas 3 ${PATIENT} --drbd-option disk.c-max-rate=250k`,
  )
})
afterAll(() => storage?.[Symbol.asyncDispose]())

async function runningOperations(): Promise<unknown[]> {
  const { operations } = await storage.keelson('operation list')
  return operations.filter(({ phase }: { phase: string }) => phase === 'OPERATION_PHASE_RUNNING')
}

/** Holds the resyncs until all targets are connected, so that none ends before another starts. */
async function startMoves(): Promise<void> {
  const { cluster, keelson, lab } = storage
  for (const { from, to, volume } of MOVES) {
    await keelson(`volume sync suspend ${volume}`)
    await keelson(`volume replica migrate ${volume} --node ${from} --to ${to} --no-wait`)
  }

  for (const { to, volume } of MOVES) {
    await cluster.untilVolume(volume, (found) => isFullyConnected(found, to))
  }

  await Promise.all(
    MOVES.map(async ({ to, volume }) => {
      await keelson(`volume sync resume ${volume}`)
      const isSyncing = `drbdsetup status ${volume} | grep replication:SyncTarget`
      await lab.host(to).ok(`until ${isSyncing}; do sleep 3; done`)
    }),
  )

  for (const { to, volume } of MOVES) {
    expect(await lab.host(to).ok(`drbdsetup status ${volume}`)).toContain(' disk:Inconsistent')
  }
}

it('keeps every write when the source, the target or a third replica loses power', async () => {
  const { cluster, keelson, lab } = storage
  const writer = lab.host(WRITER)
  await keelson('cluster settings set replication.heal-after=1m replication.resyncs-per-node=8')

  const journals = MOVES.map(({ volume }) => createJournal(volume, false, WRITE_PAUSE_SECONDS))
  for (const { to, volume } of MOVES) {
    await keelson(`node cordon ${to}`)
    await keelson(`volume create ${volume} --size 40MiB --class slow --no-wait`)
    await keelson(`node uncordon ${to}`)
  }

  for (const { volume } of MOVES) {
    await cluster.untilVolume(volume, isEqual)
    await storage.takeOver(volume, WRITER)
    await writer.ok(
      `dd if=/dev/urandom of=/run/keelson/volumes/${volume} bs=1M seek=2 count=38 iflag=fullblock oflag=direct`,
    )
  }

  for (const journal of journals) await journal.start(writer)

  await startMoves()
  await storage.whilePoweredOff(VICTIM, async () => {
    for (const journal of journals) await journal.progress()

    for (const { volume } of MOVES) {
      await cluster.untilVolume(
        volume,
        (found) => !found.status.move && isDeepStrictEqual(upToDateNodes(found), SURVIVORS),
      )
    }

    await expect.poll(runningOperations, { interval: 5_000 }).toEqual([])
    for (const journal of journals) await journal.progress()
  })

  for (const journal of journals) {
    const { acknowledged, volume } = journal
    await cluster.untilVolume(
      volume,
      (found) => isRedundant(found) && found.status.replicas.length === 3,
    )
    await journal.progress()
    await journal.stop(writer)
    await journal.expectRecords(writer, volume, acknowledged)
    await storage.expectEqualBytes(volume)
  }
}, 2_400_000)

// The other peers reject such a target as unrelated, until its agent restarts the sync.
it("finishes a replica move whose target at first reaches only the source, which had skipped DRBD's initial sync", async () => {
  const { cluster, keelson, lab } = storage
  await keelson('node cordon n4')
  await keelson('volume create refused --size 8MiB --class slow')
  await keelson('node uncordon n4')

  const [first = '', ...others] = diskfulNodes(await cluster.untilVolume('refused', isEqual))
  const [writer, target] = [lab.host(others[0]!), lab.host('n4')]
  const journal = createJournal('refused', false, WRITE_PAUSE_SECONDS)
  await storage.takeOver('refused', writer.name)
  await journal.start(writer)

  for (const node of others) lab.cut(node, 'n4')
  await keelson('volume sync suspend refused')
  await keelson(`volume replica migrate refused --node ${first} --to n4 --no-wait`)
  await target.ok('until drbdsetup status refused | grep PausedSyncT; do sleep 3; done')
  for (const node of others) lab.heal(node, 'n4')
  await cluster.untilVolume('refused', (found) => isFullyConnected(found, 'n4'))
  await keelson('volume sync resume refused')

  const moved = await cluster.untilVolume('refused', ({ status }) => !status.move)
  expect(diskfulNodes(moved).sort()).toEqual([...others, 'n4'].sort())
  await journal.progress()
  await journal.stop(writer)
  await journal.expectRecords(writer, 'refused', journal.acknowledged)
  await storage.expectEqualBytes('refused')
})

it("holds a drain's resync to its bandwidth limit, and lifts the limit afterward", async () => {
  const { cluster, keelson, lab } = storage
  for (const { meta } of (await keelson('volume list')).volumes) {
    await keelson(`volume detach ${meta.name}`)
    await keelson(`volume delete ${meta.name}`)
  }

  await keelson(`class create plain --replicas 3 ${PATIENT}`)
  await keelson('node cordon n4')
  await keelson('volume create paced --size 32MiB --class plain')
  await keelson('node uncordon n4')
  await storage.takeOver('paced', 'n1')
  await lab
    .host('n1')
    .ok('dd if=/dev/urandom of=/run/keelson/volumes/paced bs=1M count=32 oflag=direct')
  await keelson('volume detach paced')

  await keelson('node drain n1 --bandwidth 1MiB')
  await cluster.untilVolume('paced', isRedundant)

  const target = lab.host('n4')
  const log = await target.ok("dmesg | grep 'paced.*Resync done'")
  const kibPerSecond = [...log.matchAll(/(\d+) K\/sec/g)].map(([, rate]) => Number(rate))
  expect(kibPerSecond).not.toEqual([])
  expect(Math.max(...kibPerSecond)).toBeLessThan(1_100)

  await target.waitFor("! drbdsetup show paced | grep 'c-max-rate.*1024k'")
  await storage.expectEqualBytes('paced')
})
