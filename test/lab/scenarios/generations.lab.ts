/** DRBD 9 can take a peer that has missed writes for UpToDate, if it is in the same generation. */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { LabCluster } from '../cluster.ts'
import type { Lab } from '../index.ts'
import { expectNoWriteToStaleReplica } from './diskless-generation.ts'
import { BLOCK, writePastOutdatedPeer } from './outdated-peer.ts'
import { isolate } from './partitions.ts'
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

it('keeps out a peer that was left Outdated in the generation of a writer without an agent', async () => {
  const endStall = await writePastOutdatedPeer(storage)
  const isLeftBehind = /not adopting new current UUID/.test(await host('n3').ok('dmesg | tail'))
  lab.cut('n1', 'n3')
  await host('n1').waitFor('drbdsetup status gap | grep -qE "n3 connection:(Connecting|Stand)"')
  lab.heal('n1', 'n3')
  await endStall()

  await host('n1').ok(`${BLOCK} seek=2`)
  const status = await host('n1').ok('drbdsetup status gap')
  expect(status.includes('n3 connection:StandAlone')).toBe(!isLeftBehind)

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

it('keeps a diskless writer from a replica that caught up, and then missed its writes', (context) =>
  expectNoWriteToStaleReplica(storage, context))

it('completes the writes that are in flight when a diskless writer loses all replicas', async () => {
  await keelson('class create busy --replicas 2 --access remote')
  await keelson('volume create busy --size 16MiB --class busy --pool fast --node n2 --node n3')
  await keelson('volume attach busy --node n1')
  const writing = host('n1').ok(`until [ -e /tmp/stop ]; do
    dd if=/dev/urandom of=/run/keelson/volumes/busy bs=64K count=8 oflag=direct || exit 1
    touch /tmp/written
  done`)

  await host('n1').waitFor('rm /tmp/written')
  isolate(lab, 'n1')
  await host('n1').waitFor('drbdsetup status busy | grep -q no-data')
  await host('n1').ok('rm -f /tmp/written')
  lab.heal('n1', 'n2')
  await host('n1').waitFor('rm /tmp/written')

  lab.heal('n1', 'n3')
  await host('n1').ok('touch /tmp/stop')
  await writing
  await keelson('volume detach busy')
  await storage.expectEqualBytes('busy')
})

it("completes the frozen write of a migration's source that meets the third replica first", async () => {
  const { status } = await cluster.untilVolume('gap', isEqual)
  const replicas: readonly { node: string; drbdNodeId?: number }[] = status.replicas
  const [source = '', target = '', third = ''] = [0, 1, 2].map(
    (id) => replicas.find(({ drbdNodeId = 0 }) => drbdNodeId === id)?.node,
  )

  await keelson(`volume attach gap --node ${source}`)
  await keelson(`volume attach gap --node ${target} --shared 10m`)
  await cluster.stopAgent(source, 'KILL')
  isolate(lab, source)
  const writing = host(source).ok(`${BLOCK} seek=3`)
  await host(source).waitFor('drbdsetup status gap | grep -q quorum:no')

  // The node with the lower ID connects. The peer declines, because it has another primary.
  lab.heal(source, third)
  await host(source).waitFor(`drbdsetup status gap | grep -q "${third} connection:StandAlone"`)
  expect(await host(source).ok('drbdsetup role gap')).toContain('Primary')

  lab.heal(source, target)
  await cluster.startAgent(source)
  await writing
  await keelson('volume detach gap')
  await storage.expectEqualBytes('gap')
})
