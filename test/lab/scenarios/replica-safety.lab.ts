/** Overlapping faults on DRBD 9 that the rule in docs/explanation/replica-safety.md withstands. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { OUTSIDE } from '../lab.ts'
import { readSum, write } from './data.ts'
import { createJournal } from './journal.ts'
import { isolate, rejoin } from './partitions.ts'
import { connectedTo, diskfulNodes, hasNoDifferences, isEqual, isRedundant } from './replicas.ts'
import { PATIENT, type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('replica-safety', { poolKind: 'FILE_THIN' })
  await storage.keelson('cluster settings set replication.heal-after=1h')
})
afterAll(() => storage?.[Symbol.asyncDispose]())

/** Runs a command that must fail, and returns its message. */
async function refusalOf(command: string): Promise<string> {
  const { code, stderr } = await storage.cluster.run(...command.split(' '))
  expect(code, command).not.toBe(0)
  return stderr
}

it("refuses a second writer if the first writer's node never acknowledged its detach", async () => {
  const { cluster, keelson, lab } = storage

  // With quorum, the first writer could not write alone, and would be replaced.
  await keelson(`class create unguarded --replicas 2 --quorum off ${PATIENT}`)
  await keelson('volume create silent --size 16MiB --class unguarded')

  const [first = '', second = ''] = diskfulNodes(await cluster.untilVolume('silent', isEqual))
  const writer = lab.host(first)

  // The coordinator holds back a desired state until the previous one is acknowledged.
  const isApplied = async () => {
    const { status } = (await cluster.ask('node', 'show', first)).node
    return status.appliedGeneration === status.desiredGeneration
  }

  await expect.poll(isApplied, { interval: 1_000, timeout: 300_000 }).toBe(true)

  // The node still receives the attachment, but cannot report its promotion.
  await writer.ok(`ip route add blackhole ${OUTSIDE}`)
  await keelson(`volume attach silent --node ${first} --no-wait`)
  await writer.waitFor(
    'drbdadm role silent | grep -x Primary && [ -e /run/keelson/volumes/silent ]',
  )
  await writer.setControlLink(false)

  // The session can time out before the promotion, which then needs the peer. So the link is cut
  // only now, and the detach waits until no report shows a primary.
  lab.cut(first, second)

  const { status } = await cluster.untilVolume('silent', connectedTo(first, false))
  expect(JSON.stringify(status.replicas)).not.toContain('"Primary"')
  await keelson('volume detach silent --no-wait')

  const attachElsewhere = `volume attach silent --node ${second} --no-wait`
  expect(await refusalOf(attachElsewhere)).toContain(first)

  const sum = await write(writer, 'silent', 'after the detach')
  await cluster.untilNode(first, 'OFFLINE')
  expect(await refusalOf(attachElsewhere)).toContain('may still write')
  expect(await lab.host(second).ok('drbdadm role silent')).toContain('Secondary')

  await writer.ok(`ip route delete blackhole ${OUTSIDE}`)
  await writer.setControlLink(true)
  lab.heal(first, second)
  await cluster.untilVolume('silent', isEqual)
  await storage.takeOver('silent', second)
  expect(await readSum(lab.host(second), 'silent')).toBe(sum)

  await keelson('volume detach silent')
  await keelson('volume delete silent')
})

it('keeps the only current replica until other replicas have its writes', async () => {
  const { cluster, keelson, lab } = storage
  await keelson('volume create alone --size 16MiB --class pair')

  const [current = '', stale = ''] = diskfulNodes(await cluster.untilVolume('alone', isEqual))
  const spare = lab.hosts.find(({ name }) => name !== current && name !== stale)!.name
  await storage.takeOver('alone', current)
  await write(lab.host(current), 'alone', 'on both replicas')

  let sum = ''
  await storage.whilePoweredOff(stale, async () => {
    sum = await write(lab.host(current), 'alone', 'on one replica')
    isolate(lab, current)
  })

  await cluster.untilVolume('alone', connectedTo(current, false))
  const move = `volume replica migrate alone --node ${current} --to ${spare} --no-wait`
  expect(await refusalOf(move)).toContain('has no other replica that is Ready')

  // The empty replica reaches only the stale one. Their two disks must prove nothing.
  await keelson(`volume replica add alone --node ${spare} --no-wait`)
  await cluster.untilVolume('alone', connectedTo(spare, true))
  await keelson('volume detach alone')

  const attachStale = `volume attach alone --node ${stale} --no-wait`
  const reason = `${current} may have writes that ${stale} lacks`
  expect(await refusalOf(attachStale)).toContain(reason)
  await storage.whilePoweredOff(current, async () => {
    expect(await refusalOf(attachStale)).toContain(reason)
  })

  rejoin(lab, current)
  await cluster.untilVolume('alone', isRedundant)
  await expect.poll(() => keelson(`volume replica remove alone --node ${current}`)).toBeDefined()

  const moved = await cluster.untilVolume('alone', isRedundant)
  expect(diskfulNodes(moved).sort()).toEqual([stale, spare].sort())

  await storage.takeOver('alone', spare)
  expect(await readSum(lab.host(spare), 'alone')).toBe(sum)
  await storage.expectEqualBytes('alone')
})

it('verifies equal replicas after a resync under a writer has left marks between them', async () => {
  const { cluster, keelson, lab } = storage
  const journal = createJournal('busy', false, 0.02)

  // A slow resync overlaps with many writes.
  await keelson(`class create slow --replicas 3 --drbd-option disk.c-max-rate=1M ${PATIENT}`)
  await keelson('volume create busy --size 32MiB --class slow')
  await cluster.untilVolume('busy', isEqual)
  await storage.takeOver('busy', 'n1')
  await journal.start(lab.host('n1'))

  isolate(lab, 'n3')
  await cluster.untilVolume('busy', connectedTo('n3', false))
  await lab
    .host('n1')
    .ok('dd if=/dev/urandom of=/run/keelson/volumes/busy bs=1M seek=16 count=16 oflag=direct')

  rejoin(lab, 'n3')
  await cluster.untilVolume('busy', isRedundant)

  const statistics = 'drbdsetup status busy --statistics'
  const secondaries = await Promise.all(['n2', 'n3'].map((node) => lab.host(node).ok(statistics)))
  expect(secondaries.join()).toMatch(/out-of-sync:[1-9]/)

  await keelson('volume verify busy')
  await cluster.untilVolume('busy', hasNoDifferences)
  await journal.stop(lab.host('n1'))
  await journal.expectRecords(lab.host('n1'), 'busy', journal.acknowledged)
  await storage.expectEqualBytes('busy')
})
