/** Where DRBD runs no handlers, as on Talos, no peer reconnects to a writer without its agent. */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { expectNoWriteToStaleReplica } from './diskless-generation.ts'
import { BLOCK, writePastOutdatedPeer } from './outdated-peer.ts'
import { isEqual, isFullyConnected, isRedundant } from './replicas.ts'
import { type StorageCluster, startStorageCluster } from './storage-cluster.ts'

/** Several of DRBD's attempts to connect. */
const CONNECT_MS = 10_000

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('connection-gate', { poolKind: 'FILE_THIN' })

  await writer().ok('printf disabled >/sys/module/drbd/parameters/usermode_helper')
  await storage.cluster.stopAgent('n1')
  await storage.cluster.startAgent('n1')

  await storage.keelson('volume create gap --size 16MiB --replicas 3 --pool fast')
  await storage.cluster.untilVolume('gap', isEqual)
})
afterAll(() => storage?.[Symbol.asyncDispose]())

const writer = () => storage.lab.host('n1')
const untilAbsent = (peer: string) =>
  writer().waitFor(`drbdsetup status gap | grep -q "${peer} connection:Connecting"`)

async function expectEqualAfterDetach() {
  await storage.cluster.untilVolume('gap', isRedundant)
  await storage.expectEqualBytes('gap')
  await storage.keelson('volume detach gap')
}

it('keeps a frozen writer from resuming with one peer while its agent is down', async () => {
  const { cluster, lab } = storage
  await storage.keelson('volume attach gap --node n1')
  await cluster.stopAgent('n1', 'KILL')

  // DRBD finds the loss in the ping before a new data generation, and drops that generation.
  lab.cut('n1', 'n2')
  lab.cut('n1', 'n3')
  const writing = writer().ok(BLOCK)
  await untilAbsent('n2')
  await untilAbsent('n3')

  lab.heal('n1', 'n2')
  expect(await Promise.race([writing, delay(CONNECT_MS, 'frozen')])).toBe('frozen')

  await cluster.startAgent('n1')
  await writing
  await writer().ok(`${BLOCK} seek=1`)

  // The second field is the generation in which n3 was left behind.
  const n3 = await lab.host('n3').ok("drbdsetup status gap -v | grep -oPm1 '(?<=node-id:)\\d+'")
  expect(await writer().ok(`drbdsetup get-gi gap ${n3} 0`)).not.toMatch(/^\w+:0+:/)

  lab.heal('n1', 'n3')
  await expectEqualAfterDetach()
})

it('admits a returning peer, but no longer once the agent has died', async () => {
  const { cluster, lab } = storage
  await storage.keelson('volume attach gap --node n1')
  lab.cut('n1', 'n3')
  await cluster.untilVolume('gap', (volume) => !isFullyConnected(volume, 'n1'))
  await writer().ok(BLOCK)
  lab.heal('n1', 'n3')
  await cluster.untilVolume('gap', isRedundant)

  lab.cut('n1', 'n3')
  await writer().waitFor('nft list set inet keelson-drbd open4 | grep -q 10.77.0.3')
  await cluster.stopAgent('n1', 'KILL')
  await writer().waitFor('! nft list set inet keelson-drbd open4 | grep -q 10.77.0.3')
  lab.heal('n1', 'n3')
  await delay(CONNECT_MS)
  await writer().ok(`${BLOCK} seek=1`)
  expect(await writer().ok('drbdsetup status gap')).toContain('n3 connection:Connecting')

  await cluster.startAgent('n1')
  await expectEqualAfterDetach()
})

it('keeps out a peer that was left Outdated, until the agent is back', async () => {
  const { cluster, lab } = storage
  const endStall = await writePastOutdatedPeer(storage)
  lab.cut('n1', 'n3')
  await untilAbsent('n3')
  lab.heal('n1', 'n3')
  await endStall()

  await delay(CONNECT_MS)
  await writer().ok(`${BLOCK} seek=2`)
  expect(await writer().ok('drbdsetup status gap')).toContain('n3 connection:Connecting')

  // Until its first report, the coordinator shows the writer as it was before it died.
  await writer().ok('dmesg --clear')
  await cluster.startAgent('n1')
  await writer().waitFor("dmesg | grep -q 'n3: Resync done'")
  await expectEqualAfterDetach()
})

it('keeps a diskless writer from a replica that caught up, and then missed its writes', (context) =>
  expectNoWriteToStaleReplica(storage, context))

it('removes its rules with the last writer', async () => {
  await writer().waitFor('! nft list table inet keelson-drbd')
  expect(await writer().ok('nft list tables')).not.toContain('keelson-drbd')
})
