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

/** Marks a record as restored from a backup. Returns the same object if it needs no recovery. */
export function markRestored(kind: CommandOf<'BeginRecovery'>['kind'], record: object): object {
  if (kind === 'schedule') return { ...record, heldBefore: 'NextRun' }
  if (kind === 'operation') return markOperation(record as OperationRecord)
  return kind === 'node' ? markNode(record as NodeRecord) : markVm(record as VmRecord)
}

function markNode(node: NodeRecord): NodeRecord {
  // A node that was confirmed off may have come back since.
  const { confirmedOff: _, ...status } = node.status
  // A node that has never connected has nothing to report.
  return status.phase === 'Pending' ? node : { ...node, status, awaitsReport: true }
}

function markOperation(operation: OperationRecord): OperationRecord {
  return operation.phase === 'Running' ? { ...operation, isRestored: true } : operation
}

function markVm(stored: VmRecord): VmRecord {
  const { diskImport } = stored
  const vm: VmRecord = diskImport
    ? { ...stored, diskImport: { ...diskImport, isInterrupted: true } }
    : stored

  const isKubeVirt = vm.status.engine ? vm.status.engine.name !== LIBVIRT : vm.meta.kubernetes
  return isKubeVirt || vm.recovery ? vm : { ...vm, recovery: 'Unconfirmed' }
}

/** Marks one record of a store that was rolled back without `keelson-coordinator restore`. */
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

/** Records that a node has an item. The assignment controller then updates or removes it. */
export function recordOnNode(
  draft: Draft,
  item: Pick<AssignmentRecord, 'kind' | 'name' | 'node' | 'uid' | 'isLeaving'>,
): void {
  draft.put('hostItem', assignmentRecordId(item.node, item), {
    ...item,
    told: '',
    phase: 'Pending',
    message: '',
  })
  draft.touchNode(item.node)
}

/** Records a network or router that a node got after the backup. */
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

/** Ends a node's recovery after its report has been recorded, and protects the data found on it. */
export function decideEndNodeRecovery(
  state: StateView,
  { data, node: name, segments, stamp }: CommandOf<'EndNodeRecovery'>,
): Decision {
  const draft = createDraft(state, stamp)
  const { awaitsReport: _, deletedData = [], ...node }: NodeRecord = findNode(state, name)
  failRestoredMigrations(draft, name)

  const unmanagedSegments = [...new Set(segments.concat(node.unmanagedSegments ?? []))]
  const protectedIds = data.filter((id) => !deletedData.includes(id))
  const recovered = withProtectedData(node, protectedIds)

  draft.put('node', name, { ...recovered, ...(segments.length > 0 && { unmanagedSegments }) })
  draft.touchNode(name)
  return draft.decision({ name })
}
