/** On DRBD 9, neither of two primaries goes on without a write of the other. */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createJournal } from './journal.ts'
import { isolate, rejoin } from './partitions.ts'
import { connectedTo, diskfulNodes, isRedundant, writesAlone } from './replicas.ts'
import { PATIENT, type StorageCluster, startStorageCluster } from './storage-cluster.ts'

let storage: StorageCluster
beforeAll(async () => {
  storage = await startStorageCluster('dual-primary', { poolKind: 'FILE_THIN' })
  await storage.keelson('cluster settings set replication.heal-after=1h')
  await storage.keelson(`class create triple --replicas 3 ${PATIENT}`)
  await storage.keelson(`class create remote --replicas 2 --access remote ${PATIENT}`)
})
afterAll(() => storage?.[Symbol.asyncDispose]())

/** A volume with a client that writes on `source`, which is the node without a replica, if any. */
async function startWriter(volume: string, storageClass: string) {
  const { cluster, keelson, lab } = storage
  await keelson(`volume create ${volume} --size 16MiB --class ${storageClass}`)

  const [target = '', third = ''] = diskfulNodes(await cluster.untilVolume(volume, isRedundant))
  const source = lab.hosts.find(({ name }) => name !== target && name !== third)!.name
  const journal = createJournal(volume, false)
  await storage.takeOver(volume, source)
  await journal.start(lab.host(source))

  return {
    journal,
    source,
    target,
    third,
    share: () => keelson(`volume attach ${volume} --node ${target} --shared 30m`),

    /** Cuts the link between the primaries, after which the source must acknowledge nothing. */
    async part() {
      lab.cut(source, target)

      await lab.host(source).waitFor(`drbdsetup status ${volume} | grep -q quorum:no`)

      const count = journal.acknowledged.length
      await delay(5_000)
      expect(journal.acknowledged).toHaveLength(count)
    },

    /** A frozen or demoted device cannot be opened. */
    async continueOnTarget() {
      await lab
        .host(target)
        .waitFor(`drbdsetup status ${volume} | grep -x '${volume} role:Primary'`)
      await journal.start(lab.host(target))
    },

    async finishOn(node: string) {
      await cluster.untilVolume(volume, isRedundant)
      await journal.stop(lab.host(node))
      await journal.expectRecords(lab.host(node), volume, journal.acknowledged)
      await keelson(`volume detach ${volume}`)
      await storage.expectEqualBytes(volume)
      await keelson(`volume delete ${volume}`)
    },
  }
}

it.each(['triple', 'remote'])(
  'gives the target every write of a source that has lost only its link to it: %s',
  async (storageClass) => {
    const { keelson, lab } = storage
    const volume = `handed-${storageClass}`
    const { continueOnTarget, finishOn, journal, part, share, source, target } = await startWriter(
      volume,
      storageClass,
    )

    await share()
    await part()

    await keelson(`volume detach ${volume} --node ${source}`)
    await journal.stop(lab.host(source))
    await continueOnTarget()

    // The source's resync clears the third replica's marks wherever no write is in flight.
    await journal.stop(lab.host(target))
    lab.heal(source, target)
    await storage.cluster.untilVolume(volume, isRedundant)
    await delay(5_000)

    await journal.start(lab.host(target))
    await finishOn(target)
  },
)

it('leaves equal replicas if both primaries have a frozen write when one is detached', async () => {
  const { keelson, lab } = storage
  const { finishOn, journal, part, share, source, target } = await startWriter('both', 'triple')
  await share()

  // The journal never gets as far as this block.
  await lab.host(target).ok(`setsid -f sh -c 'while head -c 4096 /dev/urandom |
    dd of=/run/keelson/volumes/both bs=4096 seek=4000 oflag=direct; do :; done' >/dev/null 2>&1`)

  await part()
  await keelson(`volume detach both --node ${source}`)
  await journal.stop(lab.host(source))
  await lab.host(target).waitFor(`drbdsetup status both | grep -x 'both role:Primary'`)
  await lab.host(target).waitFor(`! pkill -KILL -f '[s]eek=4000'`)
  await journal.start(lab.host(target))

  await journal.stop(lab.host(target))
  lab.heal(source, target)
  await finishOn(target)
})

it('leaves equal replicas if a source with a frozen write loses its other link too', async () => {
  const { cluster, keelson, lab } = storage
  const { continueOnTarget, finishOn, journal, part, share, source, target } = await startWriter(
    'gone',
    'triple',
  )

  await share()
  await part()

  await lab.host(source).setControlLink(false)
  isolate(lab, source)
  await cluster.untilVolume('gone', connectedTo(source, false))
  await keelson(`volume detach gone --node ${source} --no-wait`)
  await continueOnTarget()
  await journal.stop(lab.host(target))

  rejoin(lab, source)
  await lab.host(source).setControlLink(true)
  await journal.stop(lab.host(source))
  await finishOn(target)
})

it('leaves equal replicas if a source with a frozen write reboots before its detach', async () => {
  const { cluster, keelson, lab } = storage
  const { continueOnTarget, finishOn, journal, part, share, source, target } = await startWriter(
    'rebooted',
    'triple',
  )

  await share()
  await part()

  await lab.host(source).powerCut()
  lab.heal(source, target)
  await lab.host(source).boot()
  await cluster.startAgent(source)
  await lab.host(target).waitFor(`drbdsetup status rebooted | grep -x ' *${source} role:.*'`)

  await keelson(`volume detach rebooted --node ${source}`)
  await continueOnTarget()
  await journal.progress()
  await finishOn(target)
})

it('resumes the source once a target that it cannot reach is detached', async () => {
  const { finishOn, journal, part, share, source, target } = await startWriter('kept', 'triple')
  await share()
  await part()

  await storage.keelson(`volume detach kept --node ${target}`)
  await journal.progress()

  storage.lab.heal(source, target)
  await finishOn(source)
})

it('keeps an isolated target from writing until it has the writes of the source', async () => {
  const { cluster, keelson, lab } = storage
  const { continueOnTarget, finishOn, journal, share, source, target, third } = await startWriter(
    'ahead',
    'triple',
  )

  await share()

  // A target that reports the loss of the third replica first would have that one excluded.
  await lab.host(target).setControlLink(false)
  isolate(lab, target)
  await cluster.untilVolume('ahead', writesAlone(source))
  await journal.progress()
  await journal.stop(lab.host(source))
  await keelson(`volume detach ahead --node ${source}`)

  // The third replica has those writes, and must not take the target's generation for newer.
  await lab.host(target).setControlLink(true)
  lab.heal(third, target)
  await delay(10_000)
  expect(await lab.host(third).ok('drbdsetup status ahead')).toMatch(/^ +disk:UpToDate/m)

  lab.heal(source, target)
  await cluster.untilVolume('ahead', isRedundant)
  await continueOnTarget()
  await finishOn(target)
})

it.each(['before', 'during'])(
  'hands over without a third replica that is lost %s the migration, and resyncs it afterward',
  async (moment) => {
    const { cluster, keelson, lab } = storage
    const { continueOnTarget, finishOn, journal, part, share, source, target, third } =
      await startWriter(moment, 'triple')

    if (moment === 'during') await share()

    isolate(lab, third)
    await cluster.untilVolume(moment, connectedTo(third, false))
    if (moment === 'before') await share()

    await journal.progress()

    // The replica that has returned must not take the place of the target.
    rejoin(lab, third)
    await delay(10_000)
    await part()
    lab.heal(source, target)
    await journal.progress()

    await journal.stop(lab.host(source))
    await continueOnTarget()
    await keelson(`volume detach ${moment} --node ${source}`)
    await journal.progress()
    await finishOn(target)
  },
)
