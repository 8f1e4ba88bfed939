/**
 * Seeded random faults on DRBD 9 while clients write: FAULTS of them (default 50), chosen by SEED.
 * No acknowledged write may be missing, and all replicas must end up with the same bytes.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { createJournal } from './journal.ts'
import { diskfulNodes, hasNoDifferences, isEqual, isRedundant } from './replicas.ts'
import { PATIENT, startStorageCluster } from './storage-cluster.ts'

const FAULTS = Number(process.env.FAULTS ?? 50)
const SEED = Number(process.env.SEED || 1)
const NODES = ['n1', 'n2', 'n3']
const timeout = (FAULTS + 2) * 600_000

it(`keeps every acknowledged write through ${FAULTS} faults of seed ${SEED}`, {
  timeout,
}, async () => {
  await using storage = await startStorageCluster('random-faults')
  const { cluster, keelson, lab } = storage
  const rng = seededRng(SEED)
  const pick = <T>(items: readonly T[]) => items[Math.floor(rng.next() * items.length)]!
  const otherThan = (node: string) => pick(NODES.filter((one) => one !== node))

  await keelson('volume create files --size 32MiB --class ext4')
  await keelson(`class create remote --replicas 2 --access remote ${PATIENT}`)
  await keelson('volume create pair --size 32MiB --class remote')

  const clients = [
    { journal: createJournal('files', true), node: 'n1' },
    { journal: createJournal('pair', false), node: 'n2' },
  ]

  for (const { journal, node } of clients) {
    await storage.takeOver(journal.volume, node)
    await journal.start(lab.host(node))
    await cluster.untilVolume(journal.volume, isRedundant)
  }

  /** The node's clients fail over to any other node, even one without a replica. */
  async function loseNode(node: string, fault: typeof storage.whilePoweredOff) {
    const affected = clients.filter((client) => client.node === node)
    await fault(node, async () => {
      for (const client of affected) {
        client.node = otherThan(node)
        await storage.takeOver(client.journal.volume, client.node)
        await client.journal.start(lab.host(client.node))
      }

      for (const { journal } of clients) await journal.progress()
    })
    for (const { journal } of affected) await journal.stop(lab.host(node))
  }

  const faults = {
    async 'cut link'(node: string) {
      const peer = otherThan(node)
      lab.cut(node, peer)

      // DRBD notices only the longer cuts.
      await delay(rng.next() * 20_000)
      lab.heal(node, peer)
    },
    partition: (node: string) => loseNode(node, storage.whilePartitioned),
    'power cut': (node: string) => loseNode(node, storage.whilePoweredOff),
    async 'agent killed during a snapshot'(node: string) {
      const { volume } = pick(clients).journal
      await cluster.run('snapshot', 'create', 'cut-short', '--volume', volume, '--no-wait')
      await delay(rng.next() * 2_000)
      await cluster.stopAgent(node, 'KILL')
      await cluster.startAgent(node)
      await cluster.run('snapshot', 'delete', 'cut-short', '--timeout', '5m')
    },
    async 'snapshot and restore'() {
      const { journal } = pick(clients)
      const before = [...journal.acknowledged]
      await storage.takeSnapshot('live', journal.volume)
      await keelson('snapshot restore live --name copy')
      await storage.expectEqualBytes('copy')

      const node = pick(diskfulNodes(await cluster.untilVolume('copy', isEqual)))
      await keelson(`volume attach copy --node ${node}`)
      await journal.expectRecords(lab.host(node), 'copy', before)

      for (const command of ['volume detach copy', 'volume delete copy', 'snapshot delete live']) {
        await keelson(command)
      }
    },
  }

  for (let round = 1; round <= FAULTS; round++) {
    const [what, inject] = pick(Object.entries(faults))
    const node = pick(NODES)
    process.stdout.write(`${new Date().toISOString()} fault ${round}: ${what} (${node})\n`)
    await inject(node)

    for (const { journal } of clients) {
      await journal.progress()
      await cluster.untilVolume(journal.volume, isRedundant)
    }
  }

  for (const { journal, node } of clients) {
    await journal.stop(lab.host(node))
    await journal.expectRecords(lab.host(node), journal.volume, journal.acknowledged)
    await keelson(`volume detach ${journal.volume}`)
    await storage.expectEqualBytes(journal.volume)

    const volume = await cluster.untilVolume(journal.volume, hasNoDifferences)
    expect(JSON.stringify(volume.status.conditions)).not.toContain('SplitBrain')
    process.stdout.write(`${journal.volume}: ${journal.acknowledged.length} acknowledged writes\n`)
  }
})
