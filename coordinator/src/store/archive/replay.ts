/**
 * Rebuilds the cluster state from the archives of its nodes, without a coordinator. The result is a
 * state that a leader really had. Nothing outside the result is changed.
 */
import type { ArchiveKey } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import type { Position } from '@keelson/shared/model'
import type { Clock, Rng } from '@keelson/shared/runtime'
import {
  destructiveOperations,
  mayHaveLaterOrders,
  missingKeeperWrites,
  unsureOperationWrites,
  volumesInDoubt,
} from '../../kinds/index.ts'
import { findInHistory } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../commit/index.ts'
import { openMemoryStore, type Store } from '../index.ts'
import { type History, pickHistory } from './newest-history.ts'
import { checkNodeLog, type LockedLog, type NodeLog } from './node-log.ts'

/** What was found on a node. */
export interface NodeArchive {
  readonly node: string
  /** Undefined if the node has none. */
  readonly log: Uint8Array | undefined
}

/** The input of a recovery. The messages of refusals name the last three as flags. */
export interface ReplayOptions {
  readonly key: ArchiveKey
  readonly archives: readonly NodeArchive[]
  readonly clock: Clock
  readonly rng: Rng
  /** `--off`: nodes without an archive here that the administrator has confirmed to be off. */
  readonly confirmedOff?: readonly string[] | undefined
  /** `--ignore-archive`: nodes whose archive is not read, because it is damaged. */
  readonly ignored?: readonly string[] | undefined
  /** `--follow`: the node whose history to keep, if the archives have diverged. */
  readonly follow?: string | undefined
}

/**
 * How an archive relates to the recovered state.
 *
 *   Newest, Behind   it ends at that state, or before it
 *   Diverged         it has transactions that the state lacks
 *   Empty, Ignored   the node has no log, or its log was not read
 *   Missing          a keeper whose archive was not given, and that is confirmed off
 */
export type ArchiveStanding = 'Newest' | 'Behind' | 'Diverged' | 'Empty' | 'Ignored' | 'Missing'

/** One of the given archives, or a missing one. */
export interface ArchiveSummary {
  readonly node: string
  readonly standing: ArchiveStanding
  /** Of its last transaction. */
  readonly sequence?: number
  /** Whether it ends with an incomplete entry, as after a power cut. */
  readonly isTorn?: boolean
}

/** What a recovery has found. */
export interface ReplaySummary {
  readonly clusterId: string
  /** Of the last transaction in the log. */
  readonly position: Position
  /** When the leader archived that. */
  readonly time: number
  /** The nodes that were meant to keep the log then. */
  readonly keepers: readonly string[]
  readonly archives: readonly ArchiveSummary[]
  /** The volumes that wait for a keeper without a log, because it may have written alone. */
  readonly waitingVolumes: readonly string[]
  /** The destructive operations that the recovery fails, each as its kind and subject. */
  readonly stoppedOperations: readonly string[]
  readonly counts: Readonly<Record<'nodes' | 'records' | 'vms' | 'volumes', number>>
}

/** A recovered state. */
export interface Replay {
  /** In memory. `writeBackup` makes a file of it, which is restored without any edit. */
  readonly store: Store
  readonly summary: ReplaySummary
}

const ACTOR = 'controller/recovery'

/**
 * Checks every archive, and replays the newest. A refusal has one of these reasons:
 *
 *   no-archive                 NOT_FOUND            no node has a log
 *   archive-of-other-cluster   FAILED_PRECONDITION
 *   wrong-archive-key          FAILED_PRECONDITION  also one from before a CA rotation
 *   newer-records              FAILED_PRECONDITION  a newer release wrote the log
 *   damaged-archive            DATA_LOSS            altered, or torn before its last entry
 *   diverged-archives          FAILED_PRECONDITION
 *   missing-keeper             FAILED_PRECONDITION
 */
export async function replayArchives(options: ReplayOptions): Promise<Replay> {
  const logs = checkLogs(options)
  const opened = logs.filter(isOpened)
  if (opened.length === 0) throw wrongKey(logs[0]!)

  const history = await pickHistory(opened, options.follow)
  const { disk, log, state } = history
  const { end, time } = log.last

  // A keeper that has missed a rotation has a log under the former key, and nothing new in it.
  const locked = logs.filter((one) => !isOpened(one))
  const later = locked.find(({ last }) => findInHistory(state, last.end) === 'Missing')
  if (later) throw wrongKey(later)

  const keepers = log.last.keepers.filter((node) => state.nodes.has(node))
  const nodes = new Set([...keepers, ...options.archives.map(({ node }) => node)])
  const archives = [...nodes].sort().map((node) => summarize(node, options, logs, history))
  requireConfirmation(archives, options)

  const store = openMemoryStore(disk)
  const unread = keepers.filter(
    (keeper) => logs.every(({ node }) => node !== keeper) && mayHaveLaterOrders(state, keeper),
  )

  const waitingVolumes = volumesInDoubt(state, unread)
  const destructive = destructiveOperations(state)
  await recordPrecautions(store, history, unread, options)

  const stoppedOperations = destructive
    .filter(({ meta }) => state.operations.get(meta.name)?.phase !== 'Running')
    .map(({ kind, subject }) => `${kind} of ${subject}`)

  const counts = {
    nodes: state.nodes.size,
    records: disk.records.size,
    vms: state.virtualMachines.size,
    volumes: state.volumes.size,
  }

  const position = { term: end.term, sequence: end.sequence }
  const { clusterId } = options.key
  return {
    store,
    summary: {
      clusterId,
      position,
      time,
      keepers,
      archives,
      waitingVolumes,
      stoppedOperations,
      counts,
    },
  }
}

function isOpened(log: NodeLog | LockedLog): log is NodeLog {
  return log.apply !== undefined
}

function wrongKey({ node }: NodeLog | LockedLog): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', `the key does not open the archive of ${node}`, {
    reason: 'wrong-archive-key',
    details: [
      'each CA rotation replaces the key, so a key or backup from before the last one does not work',
      'use the archive-*.key of the workstation that ran "keelson cluster ca rotate", or a later backup',
    ],
  })
}

function checkLogs({ archives, ignored = [], key }: ReplayOptions): (NodeLog | LockedLog)[] {
  const nodes = archives.map(({ node }) => node)
  const repeated = nodes.find((node, index) => nodes.indexOf(node) !== index)
  if (repeated !== undefined) {
    throw new KeelsonError('INVALID_ARGUMENT', `the archive of ${repeated} is given twice`)
  }

  const logs = archives.flatMap(({ log, node }) =>
    log && !ignored.includes(node) ? checkNodeLog(key, node, log) : [],
  )
  if (logs.length > 0) return logs

  throw new KeelsonError('NOT_FOUND', 'none of these nodes has an archive of the cluster state', {
    reason: 'no-archive',
    details: [
      'a large cluster keeps it on five of its nodes; name more nodes, or restore a backup',
    ],
  })
}

function summarize(
  node: string,
  { archives, ignored = [] }: ReplayOptions,
  logs: readonly (NodeLog | LockedLog)[],
  history: History,
): ArchiveSummary {
  if (ignored.includes(node)) return { node, standing: 'Ignored' }

  const log = logs.find((one) => one.node === node)
  if (!log) {
    return { node, standing: archives.some((one) => one.node === node) ? 'Empty' : 'Missing' }
  }

  const { sequence } = log.last.end
  if (!isOpened(log)) return { node, standing: 'Behind', sequence }

  const age = sequence === history.log.last.end.sequence ? 'Newest' : 'Behind'
  const standing = history.supporters.includes(log) ? age : 'Diverged'
  return { node, standing, sequence, ...(log.isTorn && { isTorn: true }) }
}

/** A keeper that still runs may have the newest transactions, and be carrying out their orders. */
function requireConfirmation(archives: readonly ArchiveSummary[], options: ReplayOptions): void {
  const unconfirmed = archives
    .filter(({ node, standing }) => standing === 'Missing' && !options.confirmedOff?.includes(node))
    .map(({ node }) => node)
  if (unconfirmed.length === 0) return

  const flags = unconfirmed.map((node) => `--off ${node}`).join(' ')
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the archive of ${unconfirmed.join(', ')} is missing, and may have the newest changes`,
    {
      reason: 'missing-keeper',
      details: [`include it, or make sure that the node is powered off and pass ${flags}`],
    },
  )
}

/** Commits the precautions, if there are any, as a term of their own. */
async function recordPrecautions(
  store: Store,
  { log, state }: History,
  missing: readonly string[],
  { clock, rng }: ReplayOptions,
): Promise<void> {
  const { keepers } = log.last
  const hasHeardAll =
    missing.length === 0 && state.nodes.sortedIds().every((node) => keepers.includes(node))
  if (hasHeardAll && destructiveOperations(state).length === 0) return

  const stamp = createAdmission({ clock, rng }).stamp(ACTOR)
  const parts = { store, state, term: stamp.uid, checked: false, onFailure: () => undefined }
  const pipeline = createPipeline(parts)

  for (const writes of missingKeeperWrites(state, { keepers, missing }, stamp)) {
    await pipeline.append(writes)
  }

  for (const writes of unsureOperationWrites(state, stamp)) await pipeline.append(writes)
}
