/**
 * Creates a volume from foreign data. An adoption is a clone: the node takes a hidden snapshot of
 * its copy and restores it with new DRBD metadata, and the other replicas sync from there. The copy
 * itself is only read, so a wrong choice loses nothing.
 */

import {
  cloneSnapshotName,
  contentUidOf,
  formatSize,
  substituteStorageName,
  wasCompleted,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import {
  createDraft,
  replicaChoiceOf,
  type SnapshotRecord,
  type StateView,
  type VolumeRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findPool, newMeta, requireUnusedName } from '../../common/lookup.ts'
import { refuseInvalid, refuseOccupied } from '../../common/refuse.ts'
import { newReplica, type PoolLocation, requireSnapshotCapacity } from '../replica/allocation.ts'
import { whyReplicationIncompatible } from '../replica/move-target.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import {
  checkVolumeNames,
  completeVolumeSpec,
  putVolume,
  touchNodes,
} from '../replica/volume-record.ts'
import { takeSnapshots } from '../snapshot/snapshot.ts'
import { createInSourcePools } from './clone.ts'
import { withDefaultStorage } from './default-storage.ts'
import { ADOPTED_FROM_LABEL, awaitsAdoption } from './foreign-copies.ts'

/** The copy to adopt, as its node has just described it. */
export interface AdoptedCopy extends PoolLocation {
  readonly uid: string
  readonly name: string
  readonly sizeBytes: number
  readonly allocatedBytes: number
  /** Empty if it has no DRBD metadata. */
  readonly generation: string
  /** Foreign data on some node has the device link or DRBD resource of the new volume's name. */
  readonly isNameTaken: boolean
}

/** Creates the volume and the hidden snapshot, and starts the clone. */
export function decideAdoptVolume(state: StateView, command: CommandOf<'AdoptVolume'>): Decision {
  const { copy, name, snapshotUid, stamp } = command
  const { allocatedBytes, node, pool, sizeBytes } = copy
  const { reflink } = findPool(state, pool, node).status
  const sourceSnapshot = cloneSnapshotName(copy.uid, stamp.uid)

  const existing = state.volumes.get(name)
  const former = existing && awaitsAdoption(existing) ? existing : undefined
  if (!former) requireUnusedName('volume', existing, stamp)

  const { meta, spec, ...choice } = former
    ? refilledRecord(former, command)
    : newRecord(state, command)

  requireSnapshotCapacity(state, copy, 2 * sizeBytes)

  const draft = createDraft(state, stamp)
  const record = {
    ...choice,
    meta: { ...meta, labels: { ...meta.labels, [ADOPTED_FROM_LABEL]: copy.uid } },
    spec: { ...spec, sourceSnapshot },
  }

  const allowsFewerReplicas = command.replicas === 0 && command.storageClass === ''

  // Without DRBD, the old metadata would show at the end of the device, where blkid finds it.
  const keepsDrbd = copy.generation !== '' && !whyReplicationIncompatible(state, [], node)
  createInSourcePools(draft, [{ node, pool }], record, { allowsFewerReplicas, keepsDrbd })

  // The content of a refilled record needs a UID of its own, or the other nodes would take their
  // foreign copies for its replicas, and overwrite them.
  const volume = withStatus(draft.get('volume', name)!, {
    contentUid: former && stamp.uid,
    storageName: copy.isNameTaken ? substituteStorageName(stamp.uid) : undefined,
  })

  putVolume(draft, volume)
  if (former) touchNodes(draft, former)

  // The snapshot belongs to the new volume's record, but is taken of the foreign content.
  const snapshot = {
    name: sourceSnapshot,
    uid: snapshotUid,
    volume: withStatus(volume, { contentUid: copy.uid }),
    sources: [newReplica(state, copy)],
  }

  takeSnapshots(draft, [snapshot], {}, false)

  const sized: SnapshotRecord = {
    ...draft.get('snapshot', sourceSnapshot)!,
    dataBytes: Math.min(allocatedBytes, sizeBytes),
    fullCopyNodes: reflink ? [] : [node],
  }

  draft.put('snapshot', sourceSnapshot, sized)

  const message = `adopting ${copy.name} from ${node}/${pool} (${formatSize(sizeBytes)})`
  const operation = startOperation(draft, 'VolumeClone', `volume/${name}`, message)
  return draft.decision({ name, operation })
}

type AdoptedRecord = Omit<VolumeRecord, 'status'>

function newRecord(state: StateView, command: CommandOf<'AdoptVolume'>): AdoptedRecord {
  const { copy, name, replicas, stamp, storageClass } = command
  const meta = newMeta(name, {}, stamp, command)
  const blank = { pool: '', nodes: [], sourceSnapshot: '' }
  const requested = { ...blank, sizeBytes: copy.sizeBytes, storageClass, replicas }
  const defaulted = withDefaultStorage(state, meta, requested)
  const spec = completeVolumeSpec(state, defaulted)
  checkVolumeNames(state, spec)
  return { meta, spec, ...replicaChoiceOf(defaulted) }
}

/** The record keeps its identity and settings, so that its VM can start again. */
function refilledRecord(former: VolumeRecord, command: CommandOf<'AdoptVolume'>): AdoptedRecord {
  const { copy, replicas, storageClass } = command
  const { status: _, ...record } = former
  const { image: __, ...spec } = former.spec
  if (storageClass !== '' && storageClass !== spec.storageClass) {
    refuseInvalid(`volume "${former.meta.name}" keeps its class; migrate it after the adoption`)
  }

  const sizeBytes = Math.max(spec.sizeBytes, copy.sizeBytes)
  return { ...record, spec: { ...spec, sizeBytes, replicas: replicas || spec.replicas } }
}

/** Records the deletion of foreign copies, unless the records have come to depend on them. */
export function decideDeleteForeignVolume(
  state: StateView,
  { name, nodes, stamp, uid }: CommandOf<'DeleteForeignVolume'>,
): Decision {
  const owner = state.volumes.get(state.nodeIndex.volumeByUid(uid) ?? '')
  const draft = createDraft(state, stamp)

  for (const node of nodes) {
    // A node calls data foreign until it has received the desired state that describes it.
    if (owner && contentUidOf(owner) === uid && findReplica(owner, node)) {
      refuseOccupied(
        `the copy on ${node} is a replica of volume "${owner.meta.name}"`,
        `keelson volume replica remove ${owner.meta.name} --node ${node}`,
      )
    }

    for (const id of state.nodeIndex.snapshotsOn(node)) {
      const snapshot = state.snapshots.get(id)!
      if (snapshot.status.contentUid !== uid || wasCompleted(snapshot)) continue
      if (snapshot.status.phase === 'Deleting') continue

      refuseOccupied(
        `the copy on ${node} is being adopted as volume "${snapshot.spec.volume}"`,
        'wait for that operation, or cancel it',
      )
    }

    draft.event('Warning', 'ForeignVolumeDeleting', `node/${node}`, `${name} (${uid})`)
  }

  return draft.decision({ name })
}
