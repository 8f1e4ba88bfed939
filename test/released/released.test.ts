/**
 * What released versions have stored is opened by this one, and what they have answered it answers,
 * too. `README.md` says how the samples were made.
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { KVService } from '@keelson/shared/etcd-api'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import { createIdentityStore } from '../../agent/src/connection/identity/index.ts'
import { openFileLedger } from '../../agent/src/ledger/index.ts'
import { openRecords } from '../../agent/src/storage/drbd/records.ts'
import { createFileDriver } from '../../agent/src/storage/pools/file/index.ts'
import { parseLvmTags } from '../../agent/src/storage/pools/lvm/tags.ts'
import { startCoordinator } from '../../coordinator/src/server/coordinator.ts'
import { checkInvariants, RECORD_KINDS, type StateView } from '../../coordinator/src/state/index.ts'
import { loadState } from '../../coordinator/src/store/commit/index.ts'
import { openEtcdStore } from '../../coordinator/src/store/etcd/etcd.ts'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { putStep } from '../../coordinator/src/store/etcd/transactions.ts'
import {
  createEtcdClient,
  createMemoryStore,
  openLmdbStore,
  restoreBackup,
} from '../../coordinator/src/store/index.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { askAll } from './ask.ts'
import { deviceRecordOf, driverOptions, type Files, poolIn, putFiles } from './host-files.ts'
import type { Answer, Answers } from './questions.ts'
import { serveStored } from './serve.ts'
import { shapeOf } from './shape.ts'

const parts = { clock: systemClock, rng: systemRng }
const versions = (await readdir(import.meta.dirname, { withFileTypes: true }))
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)

/** Times that are left out when they are less than a millisecond. */
const BRIEF = /(startMs|lastDurationMs) /

/** The changelog has their upgrade step. */
const REMOVED_METHODS = ['ListHeldDeletions', 'ConfirmHeldDeletions']

/** Fields that the recorded cluster leaves empty once its volumes have schema version 27. */
const EMPTIED_BY_SCHEMA_27 = [
  // A tiebreaker on an offline node no longer degrades a volume.
  /^\w+VirtualMachines? .*\.disks\[\]\.message /,
  /^DeleteNode \.degradedVolumes/,
  // A writer is the sole copy until its agent reports, so nothing is rebuilt or fails over.
  /^WhatIf .*\.shortages/,
  /^ConfirmNodeOff \.(releasedVolumes|virtualMachines)/,
]

/** Whether a field of a release's response may be absent from the current one. */
function mayBeEmpty(version: string, call: string, field: string): boolean {
  const hadTiebreakers = /^0\.[1-5]\./.test(version)
  const isEmptied = EMPTIED_BY_SCHEMA_27.some((pattern) => pattern.test(`${call} ${field}`))
  return BRIEF.test(field) || (hadTiebreakers && isEmptied)
}

/** Lists whose specs must come back unchanged. */
const FIRST_LISTS = ['nodes', 'volumes', 'snapshots', 'storagePools', 'storageClasses']
const SECOND_LISTS = [
  ...FIRST_LISTS,
  'virtualMachines',
  'images',
  'tenants',
  'networks',
  'routers',
  'securityGroups',
  'loadBalancers',
]

const THIRD_LISTS = [...SECOND_LISTS, 'vmSnapshots', 'backupTargets', 'backups', 'schedules']
const LISTS = [...THIRD_LISTS, 'sshKeys', 'floatingIps', 'notificationTargets']
const OLDER_LISTS: Record<string, string[]> = {
  '0.1.0': FIRST_LISTS,
  '0.2.0': SECOND_LISTS,
  '0.3.0': THIRD_LISTS,
}

describe.each(versions)('the data written by version %s', (version) => {
  const sample = async (name: string) =>
    gunzipSync(await readFile(join(import.meta.dirname, version, `${name}.gz`)))

  const parsed = async (name: string) => JSON.parse((await sample(name)).toString())

  /** Puts the embedded store into a data directory. */
  async function putStore(data: string): Promise<string> {
    const directory = join(data, 'store')
    await mkdir(directory, { recursive: true })
    await writeFile(join(directory, 'data.mdb'), await sample('data.mdb'))
    return directory
  }

  /** All records without the revisions, which every store counts for itself. */
  function contentOf(state: StateView): Record<string, unknown> {
    expect(checkInvariants(state)).toEqual([])
    const records = RECORD_KINDS.flatMap((kind) => {
      const table = state.table(kind)
      return table.sortedIds().map((id) => [`${kind}/${id}`, table.get(id)] as const)
    })

    const text = JSON.stringify(Object.fromEntries(records))
    return JSON.parse(text.replaceAll(/"resourceVersion":\d+/g, '"resourceVersion":0'))
  }

  async function embedded(): Promise<Record<string, unknown>> {
    await using temporary = await temporaryDirectory()
    const directory = await putStore(temporary.path)
    const store = await openLmdbStore({ directory, create: false })
    try {
      return contentOf(await loadState(store))
    } finally {
      await store.close()
    }
  }

  it('loads the same records from the store and from the backup', async () => {
    await using temporary = await temporaryDirectory()
    const path = join(temporary.path, 'backup')
    await writeFile(path, await sample('cluster.backup'))

    const store = createMemoryStore()
    await restoreBackup(path, store)

    const records = contentOf(await loadState(store))
    expect(Object.keys(records).length).toBeGreaterThan(200)
    expect(records).toEqual(beforeBackup(await embedded()))
  })

  it('loads the same records from etcd', async () => {
    await using etcd = await startEtcd()
    const client = await createEtcdClient({ endpoints: [etcd.endpoint] })
    for (const [key, value] of await parsed('etcd.json')) {
      const success = [putStep(Buffer.from(key), Buffer.from(value))]
      await client.call(KVService.txn, { compare: [], success, failure: [] })
    }

    const store = await openEtcdStore(client, parts)
    const records = contentOf(await loadState(store))

    // It is written to where the other version stopped.
    await store.commit({ guards: [], operations: [{ type: 'put', key: 'class/a', value: 'x' }] })
    await store.close()
    client.close()

    // The coordinator that led there gave its first user a token, and told of it.
    expect(records).toMatchObject(underNewLeader(await embedded()))
  })

  it('yields API responses that still have the fields of that version', async () => {
    await using temporary = await temporaryDirectory()
    await putStore(temporary.path)

    await using served = await serveStored(startCoordinator, temporary.path)
    const then: Answers = await parsed('answers.json')
    const now = await askAll(served)
    for (const [call, answer] of Object.entries(then)) {
      // What was refused may work by now.
      if ('refused' in answer || REMOVED_METHODS.includes(call)) continue

      const shape = shapeOf(now[call])
      const lost = [...shapeOf(answer)].filter(
        (line) => !shape.has(line) && !mayBeEmpty(version, call, line),
      )

      expect([call, lost, now[call]?.refused]).toEqual([call, [], undefined])
    }

    for (const list of OLDER_LISTS[version] ?? LISTS) {
      expect(wanted(now, list)).toEqual(wanted(then, list))
    }
  })

  it("is readable as a node's ledger, identity and storage metadata", async () => {
    await using temporary = await temporaryDirectory()
    const { path } = temporary
    const files: Files = await parsed('host.json')
    await putFiles(files, path)

    const ledger = await openFileLedger({ path: join(path, 'ledger.json'), node: 'sim-a-01' })
    expect(ledger.damage).toBeUndefined()
    expect(ledger.current()).toEqual(JSON.parse(files['ledger.json']!).desired)
    expect(ledger.current()?.replicas.length).toBeGreaterThan(2)

    const identity = createIdentityStore(path, systemRng)
    expect(await identity.load()).toMatchObject({ node: 'sim-a-01' })
    expect(`${await identity.machineKey()}\n`).toBe(files['machine.key'])

    const pool = poolIn(path)
    const listing = await createFileDriver(driverOptions(path)).listPool(pool)
    expect(listing.volumes).toEqual([])
    expect((await openRecords(join(path, 'drbd'))).all()).toEqual([deviceRecordOf(version)])

    const { clusterId: cluster, kind, name, uid } = pool
    const marks = parseLvmTags(JSON.parse(files['lvm-tags.json']!))
    expect(marks).toEqual({ cluster, kind, name, pool: uid })
  })
})

/** What users have asked for, of a list. */
function wanted(answers: Answers, list: string): unknown[] {
  const call = Object.values(answers).find((answer) => Array.isArray(answer?.[list]))
  return call[list].map(({ meta, spec }: Answer) => {
    const { createdAt: _, resourceVersion: __, qualifiedName: ___, ...named } = meta
    return { ...named, spec }
  })
}

/** The store records a backup after making it, so the backup lacks that time and event. */
function beforeBackup(records: Answers): Answers {
  const { lastBackupAt: _, ...info } = records['cluster/info']
  const earlier = Object.entries(records).filter(
    ([, { method, reason }]) => reason !== 'BackupMade' && method !== 'BackupCluster',
  )

  return { ...Object.fromEntries(earlier), 'cluster/info': info }
}

/** Matches a record whose numbers may have grown. */
function atLeast(value: Answer): Answer {
  if (typeof value === 'number') return expect.toSatisfy((actual) => actual >= value)
  if (typeof value !== 'object') return value
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, atLeast(field)]))
}

/** A new leader counts more usage, and may send networks again with a new checksum. */
function underNewLeader(records: Answers): Answers {
  const expected = { ...records }
  for (const [key, item] of Object.entries(records)) {
    if (key.startsWith('tenantUsage/')) expected[key] = atLeast(item)
    if (!key.startsWith('hostItem/') || item.kind !== 'network') continue

    expected[key] = { ...item, told: expect.any(String) }
    expected[`generation/${item.node}`] = { generation: expect.any(Number) }
  }

  return expected
}
