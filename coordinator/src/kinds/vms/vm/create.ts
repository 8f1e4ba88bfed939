/** Places and creates VMs, singly or in a batch. */
import { KeelsonError } from '@keelson/shared/errors'
import { sameData, type VirtualMachine, type VirtualMachineSpec } from '@keelson/shared/model'
import { VM_HARDWARE_VERSION } from '@keelson/shared/node-items'
import {
  checkRules,
  placeVms,
  reachingNodes,
  type VmPlacement,
  type VmToPlace,
  vmWarnings,
} from '../../../placement/index.ts'
import { createDraft, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  describeDifferences,
  newMeta,
  refuseConflictingSpec,
  refuseStillDeleting,
  requireFound,
} from '../../common/lookup.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import { allocatePorts } from '../../networks/network/port-allocation.ts'
import { checkVolumeNames } from '../../storage/replica/volume-record.ts'
import { checkCloudInitContent } from '../cloud-init/index.ts'
import { checkEngine } from './agent-engine.ts'
import { migrationWarning } from './migration-warning.ts'
import { needsPlacement } from './phase.ts'
import { NO_PLACEMENT, newVmDemand, placeNewVm, withPlacement } from './place.ts'
import { refuseUnsupported } from './unsupported.ts'
import {
  checkAttachable,
  checkNewNames,
  completeDisks,
  createVmVolumes,
  diskStatuses,
  newVolumesOf,
  refuseAttachedElsewhere,
} from './volumes.ts'

/**
 * Places and creates a VM with its new volumes: one decision, one transaction. The same name with
 * the same parameters is the same VM. One that is halted gets its volumes where it could run, and
 * no place.
 */
export function decideCreateVirtualMachine(
  state: StateView,
  command: CommandOf<'CreateVirtualMachine'>,
): Decision {
  const { name, stamp, tenant = '', volumeUids } = command
  const spec = completeDisks(state, command.spec)
  const draft = createDraft(state, stamp)
  const existing = state.virtualMachines.get(name)
  if (existing) {
    if (existing.meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', name)

    refuseOther(existing, spec, command)
    return draft.decision({ name })
  }

  checkNames(state, name, spec)
  checkEngine(state, spec)
  checkCloudInitContent(spec.cloudInit)

  const halted = !needsPlacement(spec)
  const vm = newVm(draft, command, spec)
  refuseUnsupported(state, vm)

  if (halted && volumeUids.length === 0) {
    checkRules(state, vm.meta, newVmDemand(spec, tenant))
    draft.put('virtualMachine', name, withPlacement(state, vm, NO_PLACEMENT, stamp.now))
    draft.event('Normal', 'VirtualMachineCreated', `vm/${name}`, 'the VM is not running')
    return draft.decision({ name })
  }

  const placement = placeNewVm(state, command, spec)
  if (placement.node === '') throw placementRefusal(state, spec, placement)

  const { tiebreakers, volumes: places } = placement
  createVmVolumes(draft, { spec, origin: command, uids: volumeUids, places, tiebreakers })

  const place = halted ? NO_PLACEMENT : placement
  if (!halted) refuseAttachedElsewhere(state, placement.node, spec)

  const names = newVolumesOf(spec).map((volume) => volume.name)
  const demand = newVmDemand(spec, tenant)
  const placed = { ...placement, ...place }
  const warnings = vmWarnings(state, vm.meta, demand, names, placed)
  const report = recordPlacementWarnings(draft, `vm/${name}`, placement.report, warnings)
  const created = withPlacement(state, vm, place, stamp.now)
  refuseUnsupported(state, created)
  draft.put('virtualMachine', name, created)

  const message = halted ? 'the VM is not running' : `placed on ${placement.node}`
  draft.event('Normal', 'VirtualMachineCreated', `vm/${name}`, message)

  const onNode = { ...created, status: { ...created.status, node: placement.node } }
  const warning = migrationWarning(draft, onNode)
  return draft.decision({ name, report, ...(warning && { migrationWarning: warning }) })
}

/** An interface can also name a link of the nodes, so only placement finds a mistyped network. */
function placementRefusal(
  state: StateView,
  { interfaces }: VirtualMachineSpec,
  { report }: VmPlacement,
): KeelsonError {
  const unknown = interfaces.find(
    ({ network }) =>
      !state.table('network').has(network) && reachingNodes(state, network).length === 0,
  )?.network
  if (unknown === undefined) return notPlaceable(report)
  return new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `network "${unknown}" does not exist, and no node has a usable link of that name`,
    {
      reason: 'not-placeable',
      report,
      details: [`to create it: keelson network create ${unknown} --subnet 10.1.0.0/24`],
    },
  )
}

function newVm(
  draft: Draft,
  command: CommandOf<'CreateVirtualMachine'>,
  spec: VirtualMachineSpec,
): VmRecord {
  const { defaulted = [], labels, name, stamp, tenant = '' } = command
  return {
    meta: newMeta(name, labels, stamp, command),
    spec,
    hardwareVersion: VM_HARDWARE_VERSION,
    ...(defaulted.length > 0 && { defaulted }),
    status: {
      phase: 'Pending',
      conditions: [],
      node: '',
      targetNode: '',
      disks: diskStatuses(spec),
      interfaces: allocatePorts(
        draft,
        { uid: stamp.uid, tenant, isKubeVirt: command.kubernetes !== undefined },
        spec.interfaces,
      ),
      standbyNode: '',
    },
  }
}

/** Omits the manifest, whose user data can contain passwords. */
function ownerOf(object: VirtualMachine['meta']['kubernetes']): object {
  return { kubernetes: object && { ...object, manifest: undefined } }
}

function refuseOther(
  { meta, spec: existing }: VirtualMachine,
  spec: VirtualMachineSpec,
  { kubernetes, tenant = '' }: CommandOf<'CreateVirtualMachine'>,
): void {
  const { cloudInit: told, compute: has, ...others } = existing
  const { cloudInit, compute: wants, ...wanted } = spec
  const changed = [
    ...describeDifferences({ tenant: meta.tenant ?? '' }, { tenant }),
    ...describeDifferences(ownerOf(meta.kubernetes), ownerOf(kubernetes)),
    ...describeDifferences<object>(has, {
      confidentialMode: undefined,
      firmware: undefined,
      guestOs: undefined,
      ...wants,
    }),
    ...describeDifferences(others, wanted),
    // Not what it says: users write passwords into it.
    ...(sameData(told, cloudInit) ? [] : ['cloudInit differs']),
  ]
  if (changed.length > 0) refuseConflictingSpec('VM', meta.name, changed)
}

/** A name that exists nowhere is a mistake, not a shortage: NOT_FOUND before placing. */
function checkNames(state: StateView, name: string, spec: VirtualMachineSpec): void {
  for (const node of spec.rules.nodes) requireFound(state.nodes.get(node), 'node', node)
  const existing = spec.disks.filter(({ source }) => source.type === 'Volume')
  checkAttachable(state, name, existing)
  checkNewNames(state, spec)
  for (const volume of newVolumesOf(spec)) checkVolumeNames(state, volume.spec)
}

/**
 * Places for VMs that are to be created together, found as one problem; undefined for those that
 * exist or are refused whatever the places are: their own decision says so.
 */
export function planVirtualMachines(
  state: StateView,
  commands: readonly CommandOf<'CreateVirtualMachine'>[],
): readonly (VmPlacement | undefined)[] {
  const wanted = commands.map((command) => plannable(state, command))
  const placements = placeVms(
    state,
    wanted.flatMap((one) => one ?? []),
  )

  let next = 0
  return wanted.map((one) => one && placements[next++])
}

function plannable(
  state: StateView,
  { kubernetes, labels, name, spec, stamp, tenant = '' }: CommandOf<'CreateVirtualMachine'>,
): VmToPlace | undefined {
  if (state.virtualMachines.has(name)) return undefined

  try {
    const completed = completeDisks(state, spec)
    checkNames(state, name, completed)

    const newVolumes = newVolumesOf(completed).map((volume) => volume.name)
    if (!needsPlacement(completed) && newVolumes.length === 0) return undefined

    const subject = { name, uid: stamp.uid, labels, kubernetes }
    return { subject, demand: newVmDemand(completed, tenant), newVolumes }
  } catch (error) {
    if (error instanceof KeelsonError) return undefined
    throw error
  }
}
