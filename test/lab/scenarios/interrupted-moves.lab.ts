/**
 * Power cuts during a replica move on DRBD 9, under a writer. The node stays off until the cluster
 * has ended the move and restored redundancy by itself.
 */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createJournal } from './journal.ts'
import { isEqual } from './replicas.ts'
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

interface Replica {
  readonly node: string
  readonly replication?: { readonly disk: string }
}

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('interrupted-moves', 4)
})
afterAll(() => storage?.[Symbol.asyncDispose]())

/** The nodes that report an up-to-date replica. */
async function upToDateNodes(name: string): Promise<string[]> {
  const { volume } = await storage.keelson(`volume show ${name}`)
  const replicas: readonly Replica[] = volume.status.replicas
  return replicas
    .flatMap(({ node, replication }) => (replication?.disk === 'UpToDate' ? node : []))
    .sort()
}

async function runningOperations(): Promise<unknown[]> {
  const { operations } = await storage.keelson('operation list')
  return operations.filter(({ phase }: { phase: string }) => phase === 'OPERATION_PHASE_RUNNING')
}

it('keeps every write when the source, the target or a third replica loses power', async () => {
  const { cluster, keelson, lab } = storage
  const writer = lab.host(WRITER)
  await keelson(
    'cluster settings set replication.heal-after=1m replication.resyncs-per-node=8 node.offline-after=45s',
  )
  // At this rate a copy takes two minutes, so the power fails in the middle of it.
  await keelson(`class create slow --replicas 3 ${PATIENT} --drbd-option disk.c-max-rate=250k`)
  const journals = MOVES.map(({ volume }) => createJournal(volume, false, WRITE_PAUSE_SECONDS))
  for (const { to, volume } of MOVES) {
    await keelson(`node cordon ${to}`)
    await keelson(`volume create ${volume} --size 32MiB --class slow`)
    await keelson(`node uncordon ${to}`)
    await storage.takeOver(volume, WRITER)
    await writer.ok(
      `dd if=/dev/urandom of=/run/keelson/volumes/${volume} bs=1M seek=8 count=24 oflag=direct`,
    )
  }
  for (const journal of journals) await journal.start(writer)

  await Promise.all(
    MOVES.map(({ from, to, volume }) =>
      keelson(`volume move ${volume} --from ${from} --to ${to} --no-wait`),
    ),
  )
  for (const { to, volume } of MOVES)
    await lab.host(to).waitFor(`drbdsetup status ${volume} | grep replication:SyncTarget`)
  for (const { to, volume } of MOVES)
    expect(await lab.host(to).ok(`drbdsetup status ${volume}`)).toContain(' disk:Inconsistent')

  await storage.whilePoweredOff(VICTIM, async () => {
    for (const journal of journals) await journal.progress()
    await expect.poll(runningOperations, { interval: 5_000, timeout: 600_000 }).toEqual([])
    for (const { volume } of MOVES)
      await expect.poll(() => upToDateNodes(volume)).toEqual(SURVIVORS)
    for (const journal of journals) await journal.progress()
  })

  for (const journal of journals) {
    const { acknowledged, volume } = journal
    await cluster.untilVolume(
      volume,
      (found) => isEqual(found) && found.status.replicas.length === 3,
    )
    await journal.progress()
    await journal.stop(writer)
    await journal.expectRecords(writer, volume, acknowledged)
    await storage.expectEqualBytes(volume)
  }
}, 2_400_000)
