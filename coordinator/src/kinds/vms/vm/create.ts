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
import { refuseReplacedImage } from '../../storage/image-copy/index.ts'
import { checkVolumeNames } from '../../storage/replica/volume-record.ts'
import { checkCloudInitContent } from '../cloud-init/index.ts'
import { checkEngine } from './agent-engine.ts'
import { migrationWarning } from './migration-warning.ts'
import { needsPlacement } from './phase.ts'
import { NO_PLACEMENT, newVmDemand, placeNewVm, withPlacement } from './place.ts'
import { refuseUnsupported } from './unsupported.ts'
import {
  checkAttachable,
  checkNewVolumes,
  completeDisks,
  createVmVolumes,
  diskStatuses,
  newVolumesOf,
  refuseAttachedElsewhere,
} from './volumes.ts'

/**
 * Places and creates a VM and its new volumes in one transaction. Repeating the request changes
 * nothing. A halted VM gets no node, but its volumes are placed where the VM could run.
 */
export function decideCreateVirtualMachine(
  state: StateView,
  command: CommandOf<'CreateVirtualMachine'>,
): Decision {
  const { name, stamp, tenant = '', volumeUids: newVolumeUids } = command
  const spec = completeDisks(state, command.spec)
  const draft = createDraft(state, stamp)

  const existing = state.virtualMachines.get(name)
  if (existing) {
    if (existing.meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', name)

    refuseIfDifferent(existing, spec, command)

    const volumes = newVolumesOf(existing.spec).map((volume) => volume.name)
    refuseReplacedImage(state, 'VM', existing, volumes, stamp)
    return draft.decision({ name })
  }

  checkReferences(state, name, spec)
  checkEngine(state, spec)
  checkCloudInitContent(spec.cloudInit)

  const isHalted = !needsPlacement(spec)
  const vm = newVm(draft, command, spec)
  refuseUnsupported(state, vm)

  // A halted VM without new volumes has nothing to place.
  if (isHalted && newVolumeUids.length === 0) {
    checkRules(state, vm.meta, newVmDemand(spec, tenant))
    draft.put('virtualMachine', name, withPlacement(state, vm, NO_PLACEMENT, stamp.now))
    draft.event('Normal', 'VirtualMachineCreated', `vm/${name}`, 'the VM is not running')
    return draft.decision({ name })
  }

  return placeAndStoreVm(draft, command, vm)
}

/**
 * Chooses a node for the new VM and pools for its new volumes, and stores them all. For a halted
 * VM, the chosen node only guides the placement of the volumes, and is not stored.
 */
function placeAndStoreVm(
  draft: Draft,
  command: CommandOf<'CreateVirtualMachine'>,
  vm: VmRecord,
): Decision {
  const { name, stamp, tenant = '', volumeUids } = command
  const { state } = draft
  const { spec } = vm
  const isHalted = !needsPlacement(spec)

  const placement = placeNewVm(state, command, spec)
  if (placement.node === '') throw placementRefusal(state, spec, placement)

  createVmVolumes(draft, {
    spec,
    requested: command.spec,
    origin: command,
    uids: volumeUids,
    places: placement.volumes,
  })

  const storedPlacement = isHalted ? NO_PLACEMENT : placement
  if (!isHalted) refuseAttachedElsewhere(state, placement.node, spec)

  // Add warnings about the chosen locations to the placement report. For a halted VM, `placed` has
  // the locations of its volumes, but no node.
  const volumeNames = newVolumesOf(spec).map((volume) => volume.name)
  const demand = newVmDemand(spec, tenant)
  const placed = { ...placement, ...storedPlacement }
  const warnings = vmWarnings(state, vm.meta, demand, volumeNames, placed)
  const report = recordPlacementWarnings(draft, `vm/${name}`, placement.report, warnings)

  // Check the settings again, because support for some of them depends on the chosen node.
  const created = withPlacement(state, vm, storedPlacement, stamp.now)
  refuseUnsupported(state, created)
  draft.put('virtualMachine', name, created)

  const message = isHalted ? 'the VM is not running' : `placed on ${placement.node}`
  draft.event('Normal', 'VirtualMachineCreated', `vm/${name}`, message)

  // Warn if the VM could not live-migrate. A halted VM is judged as if it ran on the chosen node.
  const onNode = { ...created, status: { ...created.status, node: placement.node } }
  const warning = migrationWarning(draft, onNode)
  return draft.decision({ name, report, ...(warning && { migrationWarning: warning }) })
}

/**
 * The error for a VM that could not be placed, which names an unknown network if there is one. An
 * interface may name either a network or a link on a node, so a mistyped name shows up only when
 * placement fails.
 */
function placementRefusal(
  state: StateView,
  { interfaces }: VirtualMachineSpec,
  { report }: VmPlacement,
): KeelsonError {
  const unknownNetwork = interfaces.find(
    ({ network }) =>
      !state.table('network').has(network) && reachingNodes(state, network).length === 0,
  )?.network
  if (unknownNetwork === undefined) return notPlaceable(report)

  return new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `network "${unknownNetwork}" does not exist, and no node has a usable link of that name`,
    {
      reason: 'not-placeable',
      report,
      details: [`to create it: keelson network create ${unknownNetwork} --subnet 10.1.0.0/24`],
    },
  )
}

/** Builds the record of a new VM that has no node yet, and allocates its network ports. */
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

/**
 * The Kubernetes object that manages a VM, in a form that can be compared and shown in an error.
 * The manifest is omitted, because its user data can contain passwords.
 */
function kubernetesOwnerOf(object: VirtualMachine['meta']['kubernetes']): object {
  return { kubernetes: object && { ...object, manifest: undefined } }
}

/** Refuses a repeated create request that differs from the existing VM. */
function refuseIfDifferent(
  { meta, spec: existing }: VirtualMachine,
  spec: VirtualMachineSpec,
  { kubernetes, tenant = '' }: CommandOf<'CreateVirtualMachine'>,
): void {
  const { cloudInit: existingCloudInit, compute: existingCompute, ...existingRest } = existing
  const { cloudInit, compute: requestedCompute, ...requestedRest } = spec

  const differences = [
    ...describeDifferences({ tenant: meta.tenant ?? '' }, { tenant }),
    ...describeDifferences(kubernetesOwnerOf(meta.kubernetes), kubernetesOwnerOf(kubernetes)),
    ...describeDifferences<object>(existingCompute, {
      // List the optional fields, so that they are compared even if the request omits them.
      confidentialMode: undefined,
      firmware: undefined,
      guestOs: undefined,
      ...requestedCompute,
    }),
    ...describeDifferences(existingRest, requestedRest),
    // The values are not shown, because cloud-init data can contain passwords.
    ...(sameData(existingCloudInit, cloudInit) ? [] : ['cloudInit differs']),
  ]
  if (differences.length > 0) refuseConflictingSpec('VM', meta.name, differences)
}

/**
 * Checks the nodes, volumes and images that a new VM's spec refers to. This runs before placement,
 * so that an unknown name gives NOT_FOUND instead of a capacity error.
 */
function checkReferences(state: StateView, name: string, spec: VirtualMachineSpec): void {
  for (const node of spec.rules.nodes) requireFound(state.nodes.get(node), 'node', node)

  const existingDisks = spec.disks.filter(({ source }) => source.type === 'Volume')
  checkAttachable(state, name, existingDisks)
  checkNewVolumes(state, spec)
  for (const volume of newVolumesOf(spec)) checkVolumeNames(state, volume.spec)
}

/**
 * Places a batch of new VMs together. An entry is undefined if its VM exists, needs no placement
 * or is invalid; the VM's own create decision then handles that case.
 */
export function planVirtualMachines(
  state: StateView,
  commands: readonly CommandOf<'CreateVirtualMachine'>[],
): readonly (VmPlacement | undefined)[] {
  const requests = commands.map((command) => placementRequestOf(state, command))
  const placements = placeVms(
    state,
    requests.flatMap((request) => request ?? []),
  )

  // `placements` has no entries for skipped VMs, so line it up with the commands again.
  let next = 0
  return requests.map((request) => request && placements[next++])
}

/**
 * The scheduler's input for one VM of a batch. Undefined if the VM already exists, has nothing to
 * place, or its request is invalid.
 */
function placementRequestOf(
  state: StateView,
  { kubernetes, labels, name, spec, stamp, tenant = '' }: CommandOf<'CreateVirtualMachine'>,
): VmToPlace | undefined {
  if (state.virtualMachines.has(name)) return undefined

  try {
    const completed = completeDisks(state, spec)
    checkReferences(state, name, completed)

    const newVolumes = newVolumesOf(completed).map((volume) => volume.name)
    if (!needsPlacement(completed) && newVolumes.length === 0) return undefined

    const subject = { name, uid: stamp.uid, labels, kubernetes }
    return { subject, demand: newVmDemand(completed, tenant), newVolumes }
  } catch (error) {
    if (error instanceof KeelsonError) return undefined
    throw error
  }
}
