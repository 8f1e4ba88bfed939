/**
 * Disks fail or fall behind under a writer on DRBD 9, with the default timers. Each case must end
 * with every acknowledged write, and with equal replicas.
 */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createJournal, type Journal } from './journal.ts'
import { diskfulNodes, isEqual, isRedundant, writesAlone } from './replicas.ts'
import { type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('failed-disks')
})
afterAll(() => storage?.[Symbol.asyncDispose]())

const host = (name: string) => storage.lab.host(name)

/** Returns the journal of a new volume, and the volume's nodes. By default, the first writes. */
async function startWriter(volume: string, replicas: number, writer?: string) {
  await storage.keelson(`volume create ${volume} --size 16MiB --replicas ${replicas}`)
  const nodes = diskfulNodes(await storage.cluster.untilVolume(volume, isEqual))
  await storage.keelson(`volume attach ${volume} --node ${writer ?? nodes[0]}`)

  const journal = createJournal(volume, false)
  await journal.start(host(writer ?? nodes[0]!))
  await storage.cluster.untilVolume(volume, isRedundant)
  return { journal, nodes: nodes as [string, string, string] }
}

/** Fails all I/O to the node's replica until DRBD has detached it. Returns the repair. */
async function failDisk(node: string, volume: string): Promise<() => Promise<string>> {
  const device = await host(node).ok(`drbdadm sh-ll-dev ${volume}`)
  const table = await host(node).ok(`dmsetup table ${device}`)
  await host(node).ok(`dmsetup wipe_table ${device}`)
  await host(node).waitFor(`drbdsetup status ${volume} | grep -q ' disk:Diskless'`)

  return () =>
    host(node).ok(`dmsetup reload ${device} --table '${table}' && dmsetup resume ${device}`)
}

async function expectEveryWriteOnAllDisks(journal: Journal, writer: string): Promise<void> {
  const { acknowledged, volume } = journal
  await storage.cluster.untilVolume(volume, isRedundant)
  await journal.progress()
  await journal.stop(host(writer))

  await journal.expectRecords(host(writer), volume, acknowledged)
  await storage.expectEqualBytes(volume)
  await storage.keelson(`volume detach ${volume}`)
  await storage.keelson(`volume delete ${volume}`)
}

it("continues as a recorded sole copy if the disk of the writer's only peer fails", async () => {
  const { journal, nodes } = await startWriter('peer', 2)
  const [writer, peer] = nodes

  const repair = await failDisk(peer, 'peer')
  await storage.cluster.untilVolume('peer', writesAlone(writer))
  await journal.progress()

  await repair()
  await expectEveryWriteOnAllDisks(journal, writer)
})

it("continues on both peers if the writer's own disk fails", async () => {
  const { journal, nodes } = await startWriter('own', 3)
  const [writer] = nodes

  const repair = await failDisk(writer, 'own')
  await journal.progress()

  await repair()
  await expectEveryWriteOnAllDisks(journal, writer)
})

it("freezes if the disk of a pair's writer fails, and continues on the peer", async () => {
  const { journal, nodes } = await startWriter('frozen', 2)
  const [writer, peer] = nodes

  const repair = await failDisk(writer, 'frozen')
  await host(writer).waitFor('drbdsetup status frozen | grep -q suspended:quorum')

  const { length } = journal.acknowledged
  await storage.cluster.untilVolume('frozen', ({ status }) => status.soleCopies?.length > 0)
  expect(journal.acknowledged).toHaveLength(length)

  await storage.keelson('volume detach frozen')
  await journal.stop(host(writer))
  await storage.takeOver('frozen', peer)
  await journal.start(host(peer))

  await repair()
  await expectEveryWriteOnAllDisks(journal, peer)
})

it('continues if a peer loses power, although it has no other that is in sync', async () => {
  const { cluster, keelson, lab } = storage
  const pair = await startWriter('pair', 2)
  const [writer, lost] = pair.nodes
  const triple = await startWriter('triple', 3, writer)
  const behind = triple.nodes.find((node) => node !== writer && node !== lost)!

  await keelson('volume sync suspend triple')
  lab.cut(writer, behind)
  await host(writer).waitFor('drbdsetup status triple | grep -q connection:Connecting')
  await triple.journal.progress()
  lab.heal(writer, behind)
  await host(behind).waitFor("drbdsetup status triple | grep -q ' disk:Inconsistent'")

  let tripleMs = 0
  const pairMs = await pair.journal.measureStallMs(async () => {
    tripleMs = await triple.journal.measureStallMs(async () => {
      await host(lost).powerCut()

      for (const volume of ['pair', 'triple']) {
        await cluster.untilVolume(volume, writesAlone(writer))
      }
    })
  })

  const stalls = [pairMs, tripleMs].map(Math.round).join(' and ')
  process.stdout.write(`The writers stalled for ${stalls} ms\n`)

  await keelson('volume sync resume triple')
  await host(lost).boot()
  await cluster.startAgent(lost)
  for (const { journal } of [pair, triple]) await expectEveryWriteOnAllDisks(journal, writer)
})
