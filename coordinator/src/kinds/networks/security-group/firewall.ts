/**
 * Keeps a VM closed after it has left its last security group. The VM's record stores the
 * directions that its groups closed, and they apply whenever it is in no group.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  parseSelector,
  plural,
  type SecurityGroup,
  type SecurityGroupSpec,
  sameData,
} from '@keelson/shared/model'
import {
  type ClosedDirections,
  createDraft,
  createGrouping,
  createTrialState,
  MAXIMUM_WRITES,
  type StateView,
  storedSchemaVersions,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import type { CommandOf, Decision, Labels } from '../../common/command.ts'
import type { VmSnapshotRecord } from '../../vms/vm-snapshot/status.ts'

/** The first schema version that stores closed directions. */
const SCHEMA = 26
/** Leaves room for the writes that every decision gets. */
const MAX_WRITES = MAXIMUM_WRITES - 20

const groupsOfTenant = createGrouping(({ meta }: SecurityGroup) => meta.tenant ?? '')
const snapshotsOfVm = createGrouping(({ status }: VmSnapshotRecord) => status.vmUid)

/** A stored group with an invalid selector has no members, and can still be repaired or deleted. */
function selectorOf({ spec }: SecurityGroup): (labels: Labels) => boolean {
  try {
    return parseSelector(spec.machineSelector)
  } catch {
    return () => false
  }
}

function groupsOf(state: StateView, { meta }: VmRecord): readonly SecurityGroup[] {
  const groups = groupsOfTenant(state.table('securityGroup'), meta.tenant ?? '')
  return groups.filter((group) => selectorOf(group)(meta.labels))
}

/** The directions that these groups close for a member; undefined without a group. */
export function closedBy(
  groups: readonly { readonly spec: SecurityGroupSpec }[],
): ClosedDirections | undefined {
  if (groups.length === 0) return undefined

  const rules = groups.flatMap(({ spec }) => spec.rules)
  return rules.some(({ direction }) => direction === 'Egress') ? ['Ingress', 'Egress'] : ['Ingress']
}

/** What a VM's present or former groups close; undefined if it was never in one. */
export function closedDirections(state: StateView, vm: VmRecord): ClosedDirections | undefined {
  return closedBy(groupsOf(state, vm)) ?? vm.closed
}

/** What a copy stores. Its source may have joined a group after the snapshot or backup. */
export function closedForCopy(
  state: StateView,
  copy: VmRecord,
  source: {
    readonly name: string
    readonly uid: string
    readonly closed?: ClosedDirections | undefined
  },
): ClosedDirections | undefined {
  if (groupsOf(state, copy).length > 0) return undefined

  const live = state.virtualMachines.get(source.name)
  return (
    (live?.meta.uid === source.uid ? closedDirections(state, live) : undefined) ?? source.closed
  )
}

/** Why a VM in no group is closed, and how to open it. */
export function describeClosed(closed: ClosedDirections): string {
  const what = closed.includes('Egress') ? 'neither accepts nor opens' : 'accepts no'
  return `it has left its last security group, so it ${what} connections; to open it, put it in a group, such as one with --in any`
}

/** The same for a VM; undefined if it is in a group, was never in one, or has no port to close. */
export function closedReason(state: StateView, vm: VmRecord): string | undefined {
  const hasPort = vm.status.interfaces.some(({ portKey }) => portKey !== undefined)
  if (!vm.closed || !hasPort || groupsOf(state, vm).length > 0) return undefined

  return describeClosed(vm.closed)
}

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
