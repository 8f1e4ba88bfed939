/**
 * Marks nodes and VMs as unverified after a cluster restore, stores the networks and routers found
 * on each node, and then clears the node's mark.
 */

import {
  createDraft,
  type Draft,
  type NodeRecord,
  type OperationRecord,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { failRestoredMigrations } from '../../storage/migration/on-nodes.ts'
import { LIBVIRT } from '../../vms/vm/libvirt.ts'
import { withProtectedData } from './protected-data.ts'

/**
 * Marks a record as restored from a cluster backup, so that it is not acted on as if it were
 * current. Returns the same object if the record needs no recovery.
 */
export function markRestored(kind: CommandOf<'BeginRecovery'>['kind'], record: object): object {
  // The restore may have undone pins, so the schedule's retention must spare everything that was
  // created before its next run.
  if (kind === 'schedule') return { ...record, heldBefore: 'NextRun' }
  if (kind === 'operation') return markOperation(record as OperationRecord)
  return kind === 'node' ? markNode(record as NodeRecord) : markVm(record as VmRecord)
}

/** Marks a restored node as having to report its VMs and data before it gets a desired state. */
function markNode(node: NodeRecord): NodeRecord {
  // Drop the confirmation that the node is off, because it may have come back since the backup.
  const { confirmedOff: _, ...status } = node.status
  // A node that has never connected has nothing to report.
  return status.phase === 'Pending' ? node : { ...node, status, awaitsReport: true }
}

function markOperation(operation: OperationRecord): OperationRecord {
  return operation.phase === 'Running' ? { ...operation, isRestored: true } : operation
}

/**
 * Marks a restored VM as Unconfirmed, which keeps nodes from starting it until its real location is
 * known. KubeVirt VMs do not get this mark. A disk import in progress is marked as interrupted.
 */
function markVm(stored: VmRecord): VmRecord {
  const { diskImport } = stored
  const vm: VmRecord = diskImport
    ? { ...stored, diskImport: { ...diskImport, isInterrupted: true } }
    : stored

  // If no engine has reported on the VM yet, it counts as KubeVirt's if Kubernetes manages it.
  const isKubeVirt = vm.status.engine ? vm.status.engine.name !== LIBVIRT : vm.meta.kubernetes
  const existingMark = vm.recovery
  return isKubeVirt || existingMark ? vm : { ...vm, recovery: 'Unconfirmed' }
}

/**
 * Marks one record as restored from a backup. This is needed when the store was rolled back by
 * other means than `keelson-coordinator restore`, which marks the records itself.
 */
export function decideBeginRecovery(
  state: StateView,
  { kind, name, stamp }: CommandOf<'BeginRecovery'>,
): Decision {
  const draft = createDraft(state, stamp)
  const record = draft.get(kind, name)
  const marked = record && markRestored(kind, record)
  if (marked !== record) draft.put(kind, name, marked as never)
  return draft.decision({ name })
}

/**
 * Creates the assignment record for a VM, network or router that was found on a node. The
 * assignment controller then updates the item on the node, or removes it if `isLeaving` is set.
 */
export function recordOnNode(
  draft: Draft,
  item: Pick<AssignmentRecord, 'kind' | 'name' | 'node' | 'uid' | 'isLeaving'>,
): void {
  draft.put('hostItem', assignmentRecordId(item.node, item), {
    ...item,
    // The checksum of the last spec sent to the node, which is not known here.
    told: '',
    phase: 'Pending',
    message: '',
  })
  draft.touchNode(item.node)
}

/**
 * After a cluster restore, records that a node has a network or router, unless the restored state
 * already has that assignment record (`hostItem`). The node may have received it after the backup.
 */
export function decideRecoverNetworkItem(
  state: StateView,
  { kind, name, node, stamp, uid }: CommandOf<'RecoverNetworkItem'>,
): Decision {
  const draft = createDraft(state, stamp)
  if (!draft.get('hostItem', assignmentRecordId(node, { kind, name }))) {
    recordOnNode(draft, { kind, name, node, uid, isLeaving: false })
  }

  return draft.decision({ name })
}

/**
 * Ends a node's recovery after a cluster restore, once its first report has been recorded.
 *
 * Clears the node's `awaitsReport` mark. `foundDataIds` identifies the node's replicas, snapshots
 * and pools, which the outdated records must not destroy.
 */
export function decideEndNodeRecovery(
  state: StateView,
  { data: foundDataIds, node: name, segments, stamp }: CommandOf<'EndNodeRecovery'>,
): Decision {
  const draft = createDraft(state, stamp)
  const {
    awaitsReport: _,
    deletedData: deletedIds = [],
    ...node
  }: NodeRecord = findNode(state, name)

  failRestoredMigrations(draft, name)

  // Remember the segment IDs of the node's networks that the backup does not have.
  const unmanagedSegments = [...new Set(segments.concat(node.unmanagedSegments ?? []))]

  // Protect the data found on the node from deletion, unless a user deleted it since the restore.
  const protectedIds = foundDataIds.filter((id) => !deletedIds.includes(id))
  const recovered = withProtectedData(node, protectedIds)

  draft.put('node', name, { ...recovered, ...(segments.length > 0 && { unmanagedSegments }) })
  draft.touchNode(name)
  return draft.decision({ name })
}
