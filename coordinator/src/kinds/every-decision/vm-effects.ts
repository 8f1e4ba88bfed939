/** Works out which running VMs a request interrupts or unplugs, and which VMs it opens. */
import { type Effect, type SecurityGroup, type SecurityRule, sameData } from '@keelson/shared/model'
import { interruptedPower, type StateView, type VmRecord, type Write } from '../../state/index.ts'
import { whyInvalid } from '../across-kinds/stored-rules.ts'
import { closedDirections, groupsOf, selectorOf } from '../common/closed-vms.ts'
import { unpluggedDevices, vmEffect } from '../common/vm-changes.ts'
import { isWithheld } from '../common/vm-holds.ts'
import { shouldGuestRun } from '../vms/vm/desired-item.ts'
import { liveMigrationTarget } from '../vms/vm/migratability.ts'
import { hasGuest, isOff } from '../vms/vm/phase.ts'

/** The existing VMs that these writes may affect. */
export function affectedVms(state: StateView, writes: readonly Write[]): readonly VmRecord[] {
  const all = (): VmRecord[] => [...state.virtualMachines.values()]

  const vms = writes.flatMap(({ id, kind, value }): readonly VmRecord[] => {
    if (kind === 'virtualMachine') return [state.virtualMachines.get(id) ?? []].flat()

    if (kind === 'tenant') {
      const suspension = value?.status.suspension
      const isNew = !sameData(suspension, state.table(kind).get(id)?.status.suspension)
      return suspension?.stopVms && isNew ? all() : []
    }

    if (kind !== 'securityGroup') return []

    return [state.table(kind).get(id), value].flatMap((group) => {
      const selects = group && selectorOf(group)
      return selects
        ? all().filter(({ meta }) => meta.tenant === group.meta.tenant && selects(meta.labels))
        : []
    })
  })

  return [...new Set(vms)]
}

/** The effects on one VM, as it is in the state `before`. */
export function effectsOnVm(before: StateView, after: StateView, vm: VmRecord): readonly Effect[] {
  const changed = after.virtualMachines.get(vm.meta.name)
  if (changed?.meta.uid !== vm.meta.uid || changed.meta.deletionRequestedAt !== undefined) return []

  const isRunning = hasGuest(vm) && keepsRunning(before, vm)
  const interruption = isRunning ? describeInterruption(after, vm, changed) : undefined
  return [
    ...(interruption ? [vmEffect(vm, interruption)] : []),
    ...(isRunning ? unpluggedDevices(vm, changed) : []),
    ...openings([before, vm], [after, changed]).map((what) => vmEffect(vm, what)),
  ]
}

function keepsRunning(state: StateView, vm: VmRecord): boolean {
  return (
    liveMigrationTarget(state, vm) !== undefined || (shouldGuestRun(vm) && !isWithheld(state, vm))
  )
}

function describeInterruption(
  state: StateView,
  before: VmRecord,
  after: VmRecord,
): string | undefined {
  if (keepsRunning(state, after)) return undefined

  const resumes = interruptedPower(after)
  if (resumes) return isOff(resumes) ? 'stops' : 'restarts'
  if (after.status.targetNode !== '') return 'restarts'

  // A request that changes the run policy asks for nothing else than the stop.
  return after.spec.runPolicy === before.spec.runPolicy ? 'stops' : undefined
}

type VmInState = readonly [state: StateView, vm: VmRecord]

/** What a VM whose firewall was closed in a direction gains in it. */
function openings(before: VmInState, after: VmInState): readonly string[] {
  if (after[1].status.interfaces.every(({ portKey }) => portKey === undefined)) return []

  const [oldGroups, newGroups] = [groupsOf(...before), groupsOf(...after)]
  if (sameData([oldGroups, before[1].closed], [newGroups, after[1].closed])) return []

  // What a corrupt group lets through is unknown, and that must not block its repair.
  const isCorrupt = ({ meta }: SecurityGroup): boolean =>
    whyInvalid(before[0], 'securityGroup', meta.name) !== undefined
  if (oldGroups.some(isCorrupt)) return []

  const wasClosed = closedDirections(...before) ?? []
  const stillClosed = closedDirections(...after) ?? wasClosed
  return wasClosed.flatMap((direction) => {
    const verb = direction === 'Ingress' ? 'accepts' : 'may open'
    if (!stillClosed.includes(direction)) return `${verb} any connection after this`

    const [known = [], allowed = []] = [oldGroups, newGroups].map((groups) =>
      groups
        .flatMap(({ spec }) => spec.rules)
        .filter((rule) => (rule.direction === 'Egress') === (direction === 'Egress'))
        .flatMap(describeRule),
    )

    const added = [...new Set(allowed)].filter((text) => !known.includes(text))
    return added.length > 0 ? `also ${verb} ${added.join('; ')}` : []
  })
}

/** One phrase for each peer, such as "TCP 22 from 10.0.0.0/8". */
function describeRule({
  cidrs,
  direction,
  fromPort,
  groups,
  protocol,
  toPort,
}: SecurityRule): string[] {
  const ports = toPort > fromPort ? ` ${fromPort}-${toPort}` : ` ${fromPort}`
  const traffic =
    protocol === 'Any' ? 'any traffic' : protocol.toUpperCase() + (fromPort > 0 ? ports : '')

  const peers = [...cidrs, ...groups.map((name) => `group "${name}"`)]

  return (peers.length > 0 ? peers : ['any address']).map(
    (peer) => `${traffic} ${direction === 'Egress' ? 'to' : 'from'} ${peer}`,
  )
}
