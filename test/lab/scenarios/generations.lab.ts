/** DRBD 9 can take a peer that has missed writes for UpToDate, if it is in the same generation. */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { LabCluster } from '../cluster.ts'
import type { Lab } from '../index.ts'
import { BLOCK, writePastOutdatedPeer } from './outdated-peer.ts'
import { isEqual, isFullyConnected, isRedundant } from './replicas.ts'
import { type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
let lab: Lab
let cluster: LabCluster
beforeAll(async () => {
  storage = await startStorageCluster('generations', { poolKind: 'FILE_THIN' })
  ;({ cluster, lab } = storage)
})
afterAll(() => storage?.[Symbol.asyncDispose]())

const keelson = (command: string) => storage.keelson(command)
const host = (name: string) => lab.host(name)

/** DRBD finds the loss in the ping before a new data generation, and drops that generation. */
async function loseBothPeersAtFirstWrite(meanwhile: (writing: Promise<string>) => unknown) {
  lab.cut('n1', 'n2')
  lab.cut('n1', 'n3')
  const writing = host('n1').ok(BLOCK)
  await host('n1').waitFor('drbdsetup show gap | grep -qE "quorum\\s+3;"')

  lab.heal('n1', 'n2')
  await meanwhile(writing)
  await writing
  await host('n1').ok(`${BLOCK} seek=1`)

  lab.heal('n1', 'n3')
  await cluster.untilVolume('gap', isRedundant)
  await storage.expectEqualBytes('gap')
  await keelson('volume detach gap')
}

it('resyncs the second peer to return, if both were lost at the first write', async () => {
  await keelson('volume create gap --size 16MiB --replicas 3 --pool fast')
  await cluster.untilVolume('gap', isEqual)
  await keelson('volume attach gap --node n1')
  await loseBothPeersAtFirstWrite((writing) => writing)
})

it('does so as well if the agent of the writer is down', async () => {
  await keelson('volume attach gap --node n1')
  await cluster.stopAgent('n1', 'KILL')

  await loseBothPeersAtFirstWrite(async (writing) => {
    await host('n1').waitFor('drbdsetup status gap | grep -q peer-disk:UpToDate')
    expect(await Promise.race([writing, delay(3_000, 'frozen')])).toBe('frozen')
    await cluster.startAgent('n1')
  })
})

it('resyncs a peer in full if DRBD has forgotten which writes it lacks', async () => {
  await keelson('volume attach gap --node n1')
  await cluster.stopAgent('n1', 'KILL')
  lab.cut('n1', 'n2')
  lab.cut('n1', 'n3')
  const writing = host('n1').ok(BLOCK)
  await host('n1').waitFor('drbdsetup show gap | grep -qE "quorum\\s+3;"')

  // Without the hold, the writer resumes in the generation that n3 has too.
  lab.heal('n1', 'n2')
  await host('n1').waitFor('drbdsetup status gap | grep -q peer-disk:UpToDate')
  await host('n1').ok('drbdsetup resource-options gap --quorum=2 --quorum-minimum-redundancy=2')
  await writing
  await host('n1').ok(`${BLOCK} seek=1`)

  await cluster.startAgent('n1')
  await cluster.untilVolume('gap', (volume) => !isFullyConnected(volume, 'n1'))
  lab.heal('n1', 'n3')

  await cluster.untilVolume('gap', isRedundant)
  await storage.expectEqualBytes('gap')
  await keelson('volume detach gap')
})

it('keeps out a peer that was left Outdated, until the agent of the writer is back', async () => {
  const endStall = await writePastOutdatedPeer(storage)
  lab.cut('n1', 'n3')
  await host('n1').waitFor('drbdsetup status gap | grep -qE "n3 connection:(Connecting|Stand)"')
  lab.heal('n1', 'n3')
  await endStall()

  await host('n1').ok(`${BLOCK} seek=2`)
  expect(await host('n1').ok('drbdsetup status gap')).toContain('n3 connection:StandAlone')

  await cluster.startAgent('n1')
  await cluster.untilVolume('gap', isRedundant)
  await storage.expectEqualBytes('gap')
  await keelson('volume detach gap')
})

it('resyncs such a peer before it ends the attachment', async () => {
  const endStall = await writePastOutdatedPeer(storage)
  await keelson('volume detach gap --no-wait')

  await host('n1').ok('dmesg --clear')
  await cluster.startAgent('n1')
  await host('n1').waitFor('drbdsetup role gap | grep -qx Secondary')
  expect(await host('n1').ok('dmesg')).toMatch(/invalidate-remote.*role\( Primary -> Secondary/s)

  await endStall()
  await storage.expectEqualBytes('gap')
})
