/**
 * Clones a VM or a VM snapshot. The new VM and its volumes are written in one transaction, so a
 * refusal leaves nothing behind. `clone-operation.ts` continues.
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  checkScopedName,
  cloneSnapshotName,
  localName,
  plural,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VmSnapshot,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'
import { closedForCopy } from '../../common/closed-vms.ts'
import type { CommandOf, Decision, Labels } from '../../common/command.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { idFor } from '../../common/ids.ts'
import {
  findNode,
  findVm,
  findVolume,
  refuseConflictingSpec,
  requireUnusedName,
} from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import {
  copiedVmLabels,
  copiedVmRecord,
  copiedVmSpec,
  type LabelSource,
} from '../../copies/index.ts'
import { refuseImageCacheName } from '../../storage/image-copy/index.ts'
import { checkReplicas } from '../../storage/replica/admit.ts'
import {
  decideCloneFromHidden,
  decideCloneVolume,
  decideRestoreSnapshot,
} from '../../storage/volume/clone.ts'
import { leaveCrowdedGroups } from '../../storage/volume/copy-rules.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { MAX_NEW_VOLUMES } from '../vm/admit.ts'
import { createVmFromVolumes, type VmFromVolumes } from '../vm/from-volumes.ts'
import { withDerivedStatus } from '../vm/place.ts'
import { requireTransactionSpace } from '../vm/volumes.ts'
import { planRelocation } from './clone-placement.ts'
import { savedSpec, snapshotVmDisks } from './disks.ts'
import { findVmSnapshot, requireUsable, type VmSnapshotRecord } from './status.ts'

type CloneCommand = CommandOf<'CloneVirtualMachine'>
type CloneSource = VmRecord | VmSnapshotRecord

/** A clone that is being decided. */
interface CloneContext {
  readonly draft: Draft
  readonly command: CloneCommand
  readonly source: CloneSource
  readonly tenant: string
  readonly notes: Set<string>
}

/** Clones a VM or a VM snapshot. */
export function decideCloneVm(state: StateView, command: CloneCommand): Decision {
  const { name, nodes = [], replicas = 0, stamp } = command
  checkScopedName('VM', name)
  checkReplicas(replicas)
  for (const node of nodes) findNode(state, node)

  const source = findSource(state, command)
  requireUnusedName('VM', state.virtualMachines.get(name), stamp)

  return createCloneThatFits(state, command, source)
}

/**
 * Creates the clone, sharing read-only volumes with its source where possible. A shared volume can
 * tie the clone to a full node, so if the clone does not fit, a second attempt also copies the
 * read-only volumes that belong to the source's tenant.
 */
function createCloneThatFits(
  state: StateView,
  command: CloneCommand,
  source: CloneSource,
): Decision {
  const { stamp } = command
  const { tenant = '' } = source.meta
  const cloneCopying = (isCopied: (disk: VirtualMachineDisk) => boolean): Decision =>
    createClone(
      { draft: createDraft(state, stamp), command, source, tenant, notes: new Set() },
      isCopied,
    )

  const hasSameTenant = (disk: VirtualMachineDisk): boolean =>
    findVolume(state, volumeOf(disk)).meta.tenant === source.meta.tenant

  try {
    return cloneCopying(mustBeCopied)
  } catch (error) {
    if (!isCode(error, 'RESOURCE_EXHAUSTED')) throw error

    try {
      return cloneCopying((disk) => mustBeCopied(disk) || hasSameTenant(disk))
    } catch (retryError) {
      // If both attempts are refused, report the first refusal.
      throw retryError instanceof KeelsonError ? error : retryError
    }
  }
}

/**
 * Whether a clone needs its own copy of the disk instead of sharing it: the disk is writable, or
 * its volume would be deleted with the source VM.
 */
function mustBeCopied({ readOnly, source }: VirtualMachineDisk): boolean {
  return !readOnly || (source.type === 'NewVolume' && !source.newVolume.keep)
}

/** The VM snapshot to clone if the request names one, and otherwise the VM. */
function findSource(state: StateView, command: CloneCommand): CloneSource {
  const vm = command.virtualMachine === '' ? undefined : findVm(state, command.virtualMachine)
  if (command.snapshot === '') return vm ?? refuseInvalid('name a VM or a VM snapshot to clone')

  const snapshot = findVmSnapshot(state, command.snapshot)
  requireUsable(state, snapshot, vm)
  return snapshot
}

function isSnapshot(source: VirtualMachine | VmSnapshot): source is VmSnapshot {
  return 'vmSpec' in source.status
}

/**
 * Creates the new VM and its volumes, and starts the clone operation. Disks that pass `isCopied`
 * get a new volume; the other disks share their volume with the source.
 */
function createClone(
  context: CloneContext,
  isCopied: (disk: VirtualMachineDisk) => boolean,
): Decision {
  const { command, draft, notes, source, tenant } = context
  const { name, nodes = [], start } = command
  const sourceSpec = isSnapshot(source) ? savedSpec(draft.state, source) : source.spec
  const copies = copyDisks(context, sourceSpec.disks.filter(isCopied))
  const volumes = sourceSpec.disks.map((disk): VirtualMachineDisk['source'] => ({
    type: 'Volume',
    volume: copies.get(disk.name) ?? volumeOf(disk),
  }))

  const sharedDisks = sourceSpec.disks.filter((disk) => !isCopied(disk))
  for (const disk of sharedDisks) {
    notes.add(`it shares the read-only disk "${disk.name}", whose VMs must run on one node`)
  }

  const runPolicy = start ? 'Always' : 'Halted'
  const spec = copiedVmSpec('clone', sourceSpec, { runPolicy, nodes, volumes }, notes)
  const labels = labelsOf(context)
  createVm(context, { name, labels, tenant, spec, ownedVolumes: [...copies.values()] })

  const message = `copying ${plural(copies.size, 'disk')} of ${source.meta.name}`
  const operation = startOperation(draft, 'VirtualMachineClone', `vm/${name}`, message)
  return draft.decision({ name, operation, notes: [...notes] })
}

/**
 * Adds the clone's VM to the draft, with the virtual hardware of its source. If its disks first
 * have to move to other nodes (a relocation), the VM gets no node until they have arrived.
 */
function createVm({ command, draft, notes, source }: CloneContext, request: VmFromVolumes): void {
  const { name, spec } = request
  const isClassChosen = !!command.storageClass
  const relocation = planRelocation(draft, request, isClassChosen)
  if (!relocation) {
    // The copies stay next to their sources, so they leave anti-affinity groups that forbid this.
    for (const volume of request.ownedVolumes) {
      for (const note of leaveCrowdedGroups(draft, volume)) notes.add(note)
    }
  }

  // Creating the VM as halted keeps it from being placed. Its real run policy is restored below.
  const halted: VmFromVolumes = { ...request, spec: { ...spec, runPolicy: 'Halted' } }
  createVmFromVolumes(draft, relocation ? halted : request)

  const created = draft.get('virtualMachine', name)!
  const original = isSnapshot(source)
    ? { name: source.spec.virtualMachine, uid: source.status.vmUid }
    : source.meta

  const hardware = {
    closed: closedForCopy(draft.state, created, { ...original, closed: source.closed }),
    hardwareVersion: source.hardwareVersion,
    machineType: source.status.machineType,
  }

  const vm = copiedVmRecord('clone', hardware, {
    ...created,
    ...(relocation && { relocation }),
    spec: { ...created.spec, runPolicy: spec.runPolicy },
    status: { ...created.status, sourceUid: source.meta.uid },
  })

  draft.put(
    'virtualMachine',
    name,
    relocation ? withDerivedStatus(draft.state, vm, draft.stamp.now) : vm,
  )
}

/** The clone's labels, from the request and from the source VM or its snapshot. */
function labelsOf({ command, draft: { state }, notes, source, tenant }: CloneContext): Labels {
  if (!isSnapshot(source)) {
    return copiedVmLabels(state, 'clone', { ...source.meta, tenant }, command.labels, notes)
  }

  const { spec, status, vmLabels } = source
  const vm: LabelSource = {
    name: spec.virtualMachine,
    uid: status.vmUid,
    tenant,
    labels: vmLabels ?? {},
  }

  // Snapshots of earlier releases store no labels. If their VM is gone too, the labels are unknown.
  if (!vmLabels && state.virtualMachines.get(vm.name)?.meta.uid !== vm.uid) {
    notes.add("the snapshot does not record its VM's labels, so check the clone's security groups")
  }

  return copiedVmLabels(state, 'clone', vm, command.labels, notes)
}

/** Adds the new volumes to the draft, and returns their IDs by disk name. */
function copyDisks(
  context: CloneContext,
  disks: readonly VirtualMachineDisk[],
): ReadonlyMap<string, string> {
  const { draft, source } = context
  if (disks.length > MAX_NEW_VOLUMES) {
    refusePrecondition(
      `cannot clone "${source.meta.name}": it has ${disks.length} disks to copy, and the limit is ${MAX_NEW_VOLUMES}`,
      'stop the VM, and clone its volumes one by one',
    )
  }

  // To clone a VM rather than a snapshot, first take temporary snapshots of its writable disks.
  const nameSnapshot = (_disk: VirtualMachineDisk, uid: string): string =>
    cloneSnapshotName(source.meta.uid, uid)

  const noLabels = {}
  const diskSnapshots = isSnapshot(source)
    ? source.status.disks
    : snapshotVmDisks(draft, source, nameSnapshot, noLabels).disks

  const snapshots = new Map(diskSnapshots.map(({ name, snapshot }) => [name, snapshot]))
  return new Map(
    disks.map((disk) => [disk.name, copyDisk(context, disk, snapshots.get(disk.name))]),
  )
}

/**
 * Creates the clone's volume for one disk, and returns the volume's ID. A writable disk is restored
 * from `snapshot`. A read-only disk has no snapshot, so its volume is cloned directly.
 */
function copyDisk(
  { command, draft, notes, source, tenant }: CloneContext,
  disk: VirtualMachineDisk,
  snapshot: string | undefined,
): string {
  const { replicas = 0, storageClass = '' } = command
  const name = idFor(draft.state, 'volume', tenant, `${localName(command.name)}-${disk.name}`)
  refuseImageCacheName(checkScopedName('volume', name))

  if (draft.get('volume', name)) {
    refuseConflictingSpec('volume', name, [
      'it is not a disk of the clone, which needs another name',
    ])
  }

  const volume = volumeOf(disk)
  requireTransactionSpace(draft, replicas || findVolume(draft.state, volume).spec.replicas)

  // A size or replica count of 0, and an empty class, mean that the request does not override them.
  const stamp = { ...draft.stamp, uid: derivedUid(draft.stamp.uid, `volume/${name}`) }
  const request = { stamp, tenant, storageClass, replicas, labels: {}, sizeBytes: 0 }
  const options = { isPlacedLater: true }

  // A clone of a VM reads from a hidden, temporary snapshot, which is deleted after the copy.
  const restore: typeof decideRestoreSnapshot = isSnapshot(source)
    ? decideRestoreSnapshot
    : decideCloneFromHidden

  const snapshotUid = derivedUid(stamp.uid, 'snapshot')
  const outcome = includeDecision(draft, (state) => {
    if (snapshot === undefined) {
      return decideCloneVolume(
        state,
        { ...request, type: 'CloneVolume', volume, name, snapshotUid },
        options,
      )
    }

    return restore(state, { ...request, type: 'RestoreSnapshot', snapshot, volume: name }, options)
  })

  for (const note of outcome.notes ?? []) notes.add(note)
  return name
}
