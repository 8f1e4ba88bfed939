/** Restores, recovers or migrates the cluster store while no coordinator runs. */

import { mkdtempDisposable, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import {
  chooseStore,
  type DataDirectory,
  describeStore,
  type OfflineStoreCommand,
  openDataDirectory,
  type RestoreOrder,
  readClusterId,
  recordWrittenStore,
  type StoreLocation,
} from '../config/index.ts'
import { restoredWithoutLog } from '../kinds/index.ts'
import { RECORD_SCHEMAS, recordKey, type StateView } from '../state/index.ts'
import { loadState } from '../store/commit/index.ts'
import {
  checkOneCluster,
  checkRestored,
  createEtcdClient,
  createSharedStore,
  type EtcdOptions,
  findLeader,
  openLmdbStore,
  type RestoreOptions,
  restoreBackup,
  retireStore,
  type Store,
  verifyBackup,
  writeBackup,
} from '../store/index.ts'
import { restoreImageFiles } from './restore-images.ts'
import { isLater, prepareRestore, type RestoreSource } from './restore-source.ts'

/** Holds the schema version of the other records, and is in every cluster backup. */
const CLUSTER_INFO = recordKey('cluster', 'info')

/** What has been done, in sentences for a person. */
type Tell = (sentence: string) => void

/**
 * Replaces the store that the coordinator of a data directory uses, and keeps the previous one.
 * Nothing changes unless all input is whole, of that cluster, and readable by this version.
 */
export async function restoreClusterStore(order: RestoreOrder, tell: Tell): Promise<void> {
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'keelson-restore-'))
  const location = await chooseStore(order.dataDirectory, order.store)
  const source = await prepareRestore(order, scratch.path)
  requireCluster(order.dataDirectory, await readClusterId(order.dataDirectory), source)

  const lines = [...source.report.lines]
  const note: Tell = order.printsJson ? (line) => void lines.push(line) : tell
  if (!order.dryRun) await writeSource(order, location, source, note)

  if (order.printsJson) return tell(JSON.stringify({ ...source.report, lines }))

  for (const line of lines) tell(line)
  if (order.dryRun) tell(`Dry run: ${describeStore(location)} was not changed.`)
}

async function writeSource(
  { dataDirectory, keepsTokens }: RestoreOrder,
  location: StoreLocation,
  source: RestoreSource,
  tell: Tell,
): Promise<void> {
  const { file, images, report } = source
  const edit = report.isRolledForward
    ? undefined
    : restoredWithoutLog({ keepsTokens: keepsTokens === true })

  const data = await openDataDirectory(dataDirectory)
  try {
    if (location.etcd) {
      await withEtcd(location.etcd, async (store, name) => {
        if (await isToBeKept(store, name, source, tell)) return

        await intoEtcd(file, store, data, tell, edit)
      })
    } else if (!(await isEmbeddedToBeKept(data, source, tell))) {
      await intoDirectory(file, data, tell, edit)
    }

    await recordWrittenStore(data, location)
    for (const warning of await restoreImageFiles(file, data.path, images)) tell(warning)
  } finally {
    await returnToOwner(data).finally(() => data.close())
  }
}

/** The archives can lag behind a store that has survived, whose changes must not be undone. */
async function isToBeKept(
  store: Store,
  name: string,
  source: RestoreSource,
  tell: Tell,
): Promise<boolean> {
  const state = (await isUsable(store)) ? await loadIfWhole(store) : undefined
  if (!state) return false

  requireCluster(name, state.cluster.get('info')?.clusterId, source)
  if (!source.position || !isLater(state, source.position)) return false

  tell(`${name} has all archived changes and later ones, so it stays as it is`)
  return true
}

async function isEmbeddedToBeKept(
  data: DataDirectory,
  source: RestoreSource,
  tell: Tell,
): Promise<boolean> {
  if (!source.position || !data.hasStore) return false

  // A store that does not open is set aside like any other.
  const store = await openLmdbStore({ directory: data.storePath, create: false }).catch(() => {})
  return store
    ? isToBeKept(store, data.storePath, source, tell).finally(() => store.close())
    : false
}

/** Undefined for a store that is damaged, or that a newer release has written. */
function loadIfWhole(store: Store): Promise<StateView | undefined> {
  return loadState(store).catch((error) => {
    if (isCode(error, 'DATA_LOSS') || isCode(error, 'FAILED_PRECONDITION')) return undefined
    throw error
  })
}

function requireCluster(place: string, owner: string | undefined, { report }: RestoreSource): void {
  if (owner === undefined || owner === report.clusterId) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${place} belongs to cluster ${owner}, not to ${report.clusterId}`,
    { details: ['restore another cluster into an empty directory and an empty store'] },
  )
}

/** Only root can read a directory target, but the coordinator's user must own the new files. */
async function returnToOwner({ path }: DataDirectory): Promise<void> {
  const { gid, uid } = await stat(path)
  if (process.getuid?.() !== 0 || uid === 0) return

  const args = ['--recursive', '--no-dereference', '--from=0', `${uid}:${gid}`, `${path}/`]
  await createLocalRunner().run({ file: 'chown', args, timeoutMs: 600_000 })
}

/**
 * Restores etcd from its own contents, which may lack the last changes after a loss of quorum. The
 * coordinators then check the records against the nodes, as after any restore. Can be repeated.
 */
export async function recoverClusterStore(
  { dataDirectory, etcd }: Extract<OfflineStoreCommand, { command: 'recover' }>,
  tell: Tell,
): Promise<void> {
  const data = await openDataDirectory(dataDirectory)
  const file = join(data.path, 'recovering.backup')
  try {
    await withEtcd(etcd, async (store, location) => {
      // After an interruption, the file has the only complete copy.
      if (await isUsable(store)) {
        if (!(await store.get(CLUSTER_INFO))) {
          throw new KeelsonError('FAILED_PRECONDITION', `${location} holds no cluster`)
        }

        await rm(file, { force: true })
        await writeBackup(store, file, systemClock)
      }

      await checkReadable(file)
      await intoEtcd(file, store, data, tell, restoredWithoutLog({ keepsTokens: true }))
      await rm(file)
    })
  } finally {
    await data.close()
  }
}

async function checkReadable(file: string): Promise<void> {
  await verifyBackup(file, ({ key, value }) => {
    if (key === CLUSTER_INFO) RECORD_SCHEMAS.decode('cluster', 'info', value)
  })
}

/**
 * Moves a cluster from a data directory into etcd, or back. Where it was it stays, and cannot be
 * used by mistake. Raises FAILED_PRECONDITION if there is a cluster where it goes.
 */
export async function migrateClusterStore(
  { back, dataDirectory, etcd }: Extract<OfflineStoreCommand, { command: 'migrate' }>,
  tell: Tell,
): Promise<void> {
  const data = await openDataDirectory(dataDirectory)
  const file = join(data.path, 'migrating.backup')
  try {
    // One that was interrupted left it.
    await rm(file, { force: true })
    await withEtcd(etcd, async (store, location) => {
      const isTaken = back ? data.hasStore : store.revision > 0 && (await isUsable(store))
      if (isTaken) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `${back ? data.path : location} holds a cluster already`,
        )
      }

      if (back) {
        await checkRestored(store)
        await writeBackup(store, file, systemClock)
        await intoDirectory(file, data, tell)
        await retireStore(store, `this cluster was moved to ${data.path}`)
        await recordWrittenStore(data, {})
        return
      }

      const own = await openLmdbStore({ directory: data.storePath, create: false })
      await writeBackup(own, file, systemClock).finally(() => own.close())
      await intoEtcd(file, store, data, tell)
      tell(`the previous store is kept at ${await data.setStoreAside(Date.now())}`)
      await recordWrittenStore(data, { etcd })
    })
  } finally {
    await rm(file, { force: true })
    await data.close()
  }
}

/** Whether a coordinator would begin with this store. */
const isUsable = (store: Store) =>
  checkRestored(store).then(
    () => true,
    (error) => {
      if (isCode(error, 'FAILED_PRECONDITION')) return false
      throw error
    },
  )

/**
 * Clients may hold revisions from after the backup, or from an earlier restore of it. No cluster
 * averages one transaction per millisecond, so the time exceeds them all: their watches must list
 * again, and their conditional updates fail.
 */
const unusedRevision = (): number => systemClock.now()

async function intoDirectory(
  file: string,
  data: DataDirectory,
  tell: Tell,
  edit?: RestoreOptions['edit'],
): Promise<void> {
  const aside = await data.setStoreAside(Date.now())
  // Printed first: if the rest fails, the user must know where the previous store is.
  if (aside) tell(`the previous store is kept at ${aside}`)

  const store = await openLmdbStore({ directory: data.storePath })
  try {
    const info = await restoreBackup(file, store, { edit, minRevision: unusedRevision() })
    tell(`restored ${info.records} records of revision ${info.clusterRevision}`)
  } finally {
    // The thread of an open store would keep the process alive.
    await store.close()
  }
}

async function intoEtcd(
  file: string,
  store: Store,
  data: DataDirectory,
  tell: Tell,
  edit?: RestoreOptions['edit'],
) {
  const { keys } = await store.status()
  const time = new Date().toISOString().replaceAll(':', '')
  const aside = join(data.path, `before-restore-${time}.backup`)
  if (keys > 0) {
    await writeBackup(store, aside, systemClock)
    tell(`the previous store is kept at ${aside}`)
  }

  const info = await restoreBackup(file, store, {
    replace: true,
    edit,
    minRevision: unusedRevision(),
  })

  tell(`restored ${info.records} records of revision ${info.clusterRevision}`)
}

/** Takes the place of the coordinators meanwhile. Raises FAILED_PRECONDITION if one runs. */
async function withEtcd(
  etcd: EtcdOptions,
  act: (store: Store, location: string) => Promise<void>,
): Promise<void> {
  const client = await createEtcdClient(etcd)
  try {
    await checkOneCluster(client)
    const leader = await findLeader(client)
    if (leader !== undefined) {
      throw new KeelsonError('FAILED_PRECONDITION', `the coordinator at ${leader} is running`, {
        details: [
          "stop every coordinator first; a crashed leader's lease expires after two seconds",
        ],
      })
    }

    const parts = { clock: systemClock, rng: systemRng, name: 'a restore', version: '' }
    const shared = createSharedStore(client, { ...parts, restores: true })
    const { store } = await shared.lead(new AbortController().signal)
    try {
      await act(store, client.location)
    } finally {
      await store.close()
    }
  } finally {
    client.close()
  }
}
