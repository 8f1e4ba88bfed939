/**
 * Keeps a VM closed after it has left its last security group. The VM's record stores the
 * directions that its groups closed, and they apply whenever it is in no group.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { plural, sameData } from '@keelson/shared/model'
import {
  createDraft,
  createGrouping,
  createTrialState,
  MAXIMUM_WRITES,
  type StateView,
  storedSchemaVersions,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import { closedDirections, groupsOf, selectorOf } from '../../common/closed-vms.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import type { VmSnapshotRecord } from '../../vms/vm-snapshot/status.ts'

/** The first schema version that stores closed directions. */
const SCHEMA = 26
/** Leaves room for the writes that every decision gets. */
const MAX_WRITES = MAXIMUM_WRITES - 20

const snapshotsOfVm = createGrouping(({ status }: VmSnapshotRecord) => status.vmUid)

/**
 * Adds the records of the VMs that a decision takes out of their last group, so that they are never
 * open in between. UNAVAILABLE if there are too many that the controller has yet to record.
 */
export function withVmsKeptClosed(state: StateView, decision: Decision): Decision {
  const members = decision.writes.flatMap((write) => membersAffectedBy(state, write))
  if (members.length === 0) return decision

  const after = createTrialState(state)
  after.apply(decision.writes, state.revision + 1)

  const changed = new Map<string, Write>()
  for (const before of members) {
    const { name: id, uid } = before.meta
    const vm = after.table('virtualMachine').get(id)
    if (vm?.meta.uid !== uid || groupsOf(after, vm).length > 0) continue

    const closed = closedDirections(state, before)!
    if (!sameData(vm.closed, closed)) {
      changed.set(id, { kind: 'virtualMachine', id, value: { ...vm, closed } })
    }
  }

  const others = decision.writes.filter(
    ({ id, kind }) => kind !== 'virtualMachine' || !changed.has(id),
  )

  const writes = [...others, ...changed.values()]
  if (writes.length > Math.max(MAX_WRITES, decision.writes.length)) {
    throw new KeelsonError(
      'UNAVAILABLE',
      `${plural(changed.size, 'VM')} joined the security group just now, and would not stay closed`,
      { details: ['try again in a few seconds'] },
    )
  }

  return { ...decision, writes }
}

/** The VMs that may leave a group through this write. */
function membersAffectedBy(state: StateView, { id, kind, value }: Write): readonly VmRecord[] {
  if (kind === 'virtualMachine') {
    const vm = state.virtualMachines.get(id)
    const isRelabelled = vm && value && !sameData(vm.meta.labels, value.meta.labels)
    return isRelabelled && groupsOf(state, vm).length > 0 ? [vm] : []
  }

  if (kind !== 'securityGroup') return []

  const group = state.table(kind).get(id)
  if (!group || group.spec.machineSelector === value?.spec.machineSelector) return []

  const selects = selectorOf(group)
  return [...state.virtualMachines.values()].filter(
    ({ meta }) => (meta.tenant ?? '') === (group.meta.tenant ?? '') && selects(meta.labels),
  )
}

/**
 * Whether a VM's record or snapshots do not yet say what its groups close. A group can
 * have more members than one transaction holds, so a controller records them in advance.
 */
export function needsClosedRecord(state: StateView, name: string): boolean {
  if (storedSchemaVersions(state.cluster.get('info')).written < SCHEMA) return false

  return outdatedRecords(state, name).length > 0
}

function outdatedRecords(state: StateView, id: string): readonly Write[] {
  const vm = state.table('virtualMachine').get(id)
  const closed = vm && closedDirections(state, vm)
  if (!vm || !closed) return []

  // A snapshot can outlive its VM, and is then all that its clones know of it.
  const snapshots = snapshotsOfVm(state.table('vmSnapshot'), vm.meta.uid)
    .filter((snapshot) => !snapshot.closed)
    .map((one): Write => ({ kind: 'vmSnapshot', id: one.meta.name, value: { ...one, closed } }))

  if (sameData(vm.closed, closed)) return snapshots
  return [{ kind: 'virtualMachine', id, value: { ...vm, closed } }, ...snapshots]
}

/** Writes as many of the outdated records as fit. */
export function decideRecordClosedVms(
  state: StateView,
  { stamp, vms }: CommandOf<'RecordClosedVms'>,
): Decision {
  const draft = createDraft(state, stamp)
  const writes = vms.flatMap((name) => outdatedRecords(state, name))
  for (const { id, kind, value } of writes.slice(0, MAX_WRITES)) draft.put(kind, id, value!)

  return draft.decision({ name: '' })
}
