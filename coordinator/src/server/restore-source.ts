/** Decides which state a restore writes: the one that the nodes have archived, or a backup. */
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { RestoreReport } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import type { Position } from '@keelson/shared/model'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import type { ArchiveOrder, RestoreOrder } from '../config/index.ts'
import {
  createClusterState,
  findInHistory,
  parseRecordKey,
  positionOf,
  RECORD_SCHEMAS,
  type StateView,
  type Write,
} from '../state/index.ts'
import {
  type ArchiveKey,
  type ArchiveStanding,
  parseArchiveKey,
  type Replay,
  type ReplaySummary,
  readArchiveDirectory,
  readArchiveKeyFromBackup,
  replayArchives,
} from '../store/archive/index.ts'
import {
  appendedImages,
  downloadClusterBackup,
  type ImageContent,
} from '../store/cluster-backups/index.ts'
import { type BackupInfo, verifyBackup, writeBackup } from '../store/index.ts'

/** A checked state, ready to be written. */
export interface RestoreSource {
  /** In the format of a backup. */
  readonly file: string
  /** Image files besides those in `file`. */
  readonly images: readonly ImageContent[]
  /** The end of the archives; absent for a backup that is not rolled forward. */
  readonly position?: Position
  readonly report: RestoreReport
}

interface Backup {
  readonly info: BackupInfo
  /** Only its `IDENTITY` records. */
  readonly state: StateView
  readonly clusterId: string
  readonly downloadedImages: readonly ImageContent[]
}

/** The records that say which cluster a state is of, and where in its history it is. */
const IDENTITY: readonly string[] = ['cluster/info', 'position/current', 'terms/current']

/** Enough for a key, and for the beginning of a backup. */
const KEY_BYTES = 4096

const STANDINGS: Readonly<Record<ArchiveStanding, string>> = {
  Newest: 'has the newest archive',
  Behind: 'has an archive that ends earlier',
  Diverged: 'has an archive of another history, whose changes are given up',
  Empty: 'has no archive',
  Ignored: 'has an archive that is ignored',
  Missing: 'is confirmed off, so changes that only it has archived are lost',
}

/**
 * Reads and checks all input, and writes only into the directory `scratch`. Raises as
 * `verifyBackup` and `replayArchives` do.
 */
export async function prepareRestore(order: RestoreOrder, scratch: string): Promise<RestoreSource> {
  const backup = await readBackup(order, scratch)
  const replay = order.archives && (await replayIfAny(order.archives, backup))
  if (backup && (!replay || isLater(backup.state, replay.summary.position))) {
    return sourceOfBackup(backup, order)
  }

  const { store, summary } = replay!
  const file = join(scratch, 'replayed')
  await writeBackup(store, file, systemClock)

  const { clusterId, position } = summary
  const images = backup ? [...appendedImages(backup.info), ...backup.downloadedImages] : []
  const report = { clusterId, isRolledForward: true, lines: describeReplay(summary) }
  return { file, images, position, report }
}

/** Whether a state has the transaction at a position, and more. */
export function isLater(state: StateView, position: Position): boolean {
  const isLonger = (positionOf(state)?.sequence ?? 0) > position.sequence
  return isLonger && findInHistory(state, position) !== 'Missing'
}

/** Decodes `IDENTITY` records. Raises FAILED_PRECONDITION if a newer release wrote them. */
function identityOf(records: readonly { key: string; value: string }[]): StateView {
  const state = createClusterState()
  const writes = records.map(({ key, value }) => {
    const { id, kind } = parseRecordKey(key)
    return { kind, id, value: RECORD_SCHEMAS.decode(kind, id, value) } as Write
  })

  state.apply(writes, 0)
  return state
}

async function readBackup(
  { file, from }: RestoreOrder,
  scratch: string,
): Promise<Backup | undefined> {
  if (file === undefined) return undefined

  const path = from ? join(scratch, 'downloaded') : file
  const { images = [] } = from ? await downloadClusterBackup(from, file, path) : {}
  const records: { key: string; value: string }[] = []
  const info = await verifyBackup(path, (record) => {
    if (IDENTITY.includes(record.key)) records.push(record)
  })

  const state = identityOf(records)
  const clusterId = state.cluster.get('info')?.clusterId ?? ''
  return { info, state, clusterId, downloadedImages: images }
}

/** Undefined if no node has an archive, and the backup can stand in. */
async function replayIfAny(
  { directories, keyFiles = [], ...choices }: ArchiveOrder,
  backup: Backup | undefined,
): Promise<Replay | undefined> {
  const archives = await Promise.all(directories.map(readArchiveDirectory))
  const sources = [...keyFiles, ...(backup ? [backup.info.path] : [])]
  const secrets: Buffer[] = []

  // Some may predate a CA rotation. A later one is read only if needed, so it may be damaged.
  for (let index = 0; ; index++) {
    const { clusterId, secrets: own } = await readKey(sources[index]!)
    if (backup && backup.clusterId !== clusterId) {
      const problem = `the backup is of cluster ${backup.clusterId}, but the key is of ${clusterId}`
      throw new KeelsonError('FAILED_PRECONDITION', problem)
    }

    secrets.push(...own)

    try {
      const key = { clusterId, secrets }
      return await replayArchives({ key, archives, ...choices, clock: systemClock, rng: systemRng })
    } catch (error) {
      const { reason } = KeelsonError.from(error)
      if (backup && reason === 'no-archive') return undefined
      if (reason !== 'wrong-archive-key' || index === sources.length - 1) throw error
    }
  }
}

async function readKey(path: string): Promise<ArchiveKey> {
  const start = await text(createReadStream(path, { end: KEY_BYTES })).catch((cause) => {
    throw new KeelsonError('NOT_FOUND', `cannot read the key ${path}`, { cause })
  })

  return start.startsWith('{') ? readArchiveKeyFromBackup(path) : parseArchiveKey(start, path)
}

function sourceOfBackup(backup: Backup, { archives, keepsTokens }: RestoreOrder): RestoreSource {
  const { clusterId, downloadedImages: images, info } = backup
  const why = archives ? 'no archive has later changes' : 'no archive is used'
  const lines = [
    `Load the backup of cluster ${clusterId} from ${timeOf(info.createdAt)} as it is, because ${why}.`,
    'If the nodes have had later orders, the cluster waits for your decision: keelson cluster differences list',
    keepsTokens
      ? 'Its tokens stay valid, even those that were deleted later.'
      : 'Its tokens become invalid, unless you pass --keep-tokens.',
  ]

  return { file: info.path, images, report: { clusterId, isRolledForward: false, lines } }
}

function describeReplay(summary: ReplaySummary): string[] {
  const { archives, clusterId, counts, position, stoppedOperations, time, waitingVolumes } = summary
  const contents = `${counts.nodes} node(s), ${counts.vms} VM(s) and ${counts.volumes} volume(s)`
  const waiting = `These volumes wait for a node that may have written alone: ${waitingVolumes.join(', ')}.`
  const stopped = `These operations would destroy data, and are undone; repeat those that you want: ${stoppedOperations.join(', ')}.`
  return [
    `Roll cluster ${clusterId} forward to transaction ${position.sequence} of ${timeOf(time)}, with ${contents}.`,
    ...archives.map(({ node, standing }) => `${node} ${STANDINGS[standing]}.`),
    ...(waitingVolumes.length > 0 ? [waiting] : []),
    ...(stoppedOperations.length > 0 ? [stopped] : []),
  ]
}

function timeOf(time: number): string {
  return new Date(time).toISOString().replace(/\.\d+/, '')
}
