/** Creates the new volume of a reinstall or rescue, and deletes the one that is left over. */
import { isCode } from '@keelson/shared/errors'
import {
  alignUp,
  type Image,
  takesNewWork,
  type VirtualMachine,
  VOLUME_ALIGNMENT_BYTES,
  type Volume,
  type VolumeSpec,
} from '@keelson/shared/model'
import {
  type Draft,
  dataReplicas,
  hasUnchosenSingleReplica,
  isReplicated,
  poolId,
  type Reinstall,
  type StateView,
  type VolumeIdentity,
} from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { refusalOf, refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { endEncryptionRequirement, protectionOf } from '../../copies/index.ts'
import { blockingSnapshots } from '../../storage/replica/busy.ts'
import { decideCreateVolume, decideDeleteVolume } from '../../storage/volume/volume.ts'
import { freeVolumeName } from '../vm/volume-names.ts'
import { newVolumesOf } from '../vm/volumes.ts'

/** Space for the tools that a user installs in the rescue system. */
const RESCUE_SPARE_BYTES = 2 ** 30
const KEEP_HINT = 'or keep the old boot disk with --keep-volume'
const NO_BACKUP: Labels = { 'keelson.io/no-backup': 'true' }

/** The volume with this name and UID; undefined if it is gone or is being deleted. */
export function findByIdentity(
  state: StateView,
  { name, uid }: VolumeIdentity,
): Volume | undefined {
  const volume = state.volumes.get(name)
  const isSame = volume?.meta.uid === uid && volume.meta.deletionRequestedAt === undefined
  return isSame ? volume : undefined
}

/** Creates the replacement of a boot volume, with the same size unless the image is larger. */
export function createBootVolume(
  draft: Draft,
  vm: VirtualMachine,
  diskName: string,
  old: Volume,
  image: Image,
): Volume {
  const name = freeVolumeName(draft.state, vm.meta.name, diskName)
  const sizeBytes = Math.max(old.spec.sizeBytes, alignedSizeOf(image))
  const spec = { ...specOnSameNodes(draft.state, old, image), sizeBytes }

  try {
    createVolume(draft, vm, name, spec)
  } catch (error) {
    const canBeRemote = isReplicated(old) && vm.spec.volumeLocality !== 'Required'
    if (!canBeRemote || !isCode(error, 'RESOURCE_EXHAUSTED')) throw error

    // The old volume's nodes are full, but the VM can reach a DRBD volume over the network. Retry
    // on any node that the old volume's spec allows.
    const { nodes, rules } = old.spec
    createVolume(draft, vm, name, { ...spec, nodes, ...(rules && { rules }) })
  }

  // Once placed, the volume keeps only the node and encryption restrictions in the spec of `old`.
  return liftTemporaryRestrictions(draft, name, old)
}

/** Creates a rescue volume on the boot volume's nodes, skipping offline and cordoned ones. */
export function createRescueVolume(
  draft: Draft,
  vm: VirtualMachine,
  boot: Volume,
  image: Image,
): Volume {
  const { state } = draft
  const name = freeVolumeName(state, vm.meta.name, 'rescue')
  const baseSpec = specOnSameNodes(state, boot, image)

  const nodes = dataReplicas(boot)
    .filter(({ node }) => isOnline(state, node) && takesNewWork(state.nodes.get(node)))
    .filter(({ node, pool }) => !state.pools.get(poolId(node, pool))?.spec.cordoned)
    .map(({ node }) => node)
  if (nodes.length === 0) {
    refusePrecondition(
      `cannot rescue VM "${vm.meta.name}": every node or pool of volume "${boot.meta.name}" is offline or cordoned`,
    )
  }

  const sizeBytes = alignedSizeOf(image) + RESCUE_SPARE_BYTES
  const replicas = Math.min(boot.spec.replicas, nodes.length)
  createVolume(draft, vm, name, { ...baseSpec, nodes, replicas, sizeBytes })

  // `nodes` served only for placement. The volume keeps just the restrictions in the spec of
  // `boot`.
  return liftTemporaryRestrictions(draft, name, boot)
}

function alignedSizeOf({ status }: Image): number {
  return alignUp(status.sizeBytes, VOLUME_ALIGNMENT_BYTES)
}

/**
 * The spec for a new volume that is created from `image` on the same nodes as `source`, the VM's
 * boot volume. This keeps the VM's locality and failover node valid. Affinities are dropped: these
 * nodes already satisfy them, and the source's anti-affinities would exclude these nodes.
 */
function specOnSameNodes(state: StateView, source: Volume, image: Image): VolumeSpec {
  const { deletionProtection: _, rules, ...spec } = source.spec
  return {
    ...spec,
    ...(rules && { rules: { ...rules, affinities: [], groups: [] } }),
    ...(protectionOf(state, source).encrypted && { encrypted: true }),
    // A single replica that nobody chose does not become a choice by being repeated.
    replicas: hasUnchosenSingleReplica(source, source.meta.labels) ? 0 : spec.replicas,
    nodes: dataReplicas(source).map(({ node }) => node),
    image: image.meta.name,
    sourceSnapshot: '',
  }
}

/** Adds a volume to the draft that belongs to the VM's tenant and is excluded from backups. */
function createVolume(
  draft: Draft,
  { meta }: VirtualMachine,
  name: string,
  spec: VolumeSpec,
): void {
  includeDecision(draft, (state) =>
    decideCreateVolume(state, {
      type: 'CreateVolume',
      stamp: { ...draft.stamp, uid: derivedUid(draft.stamp.uid, name) },
      name,
      labels: NO_BACKUP,
      tenant: meta.tenant ?? '',
      spec,
      // No placement report is needed.
      isUnreported: true,
    }),
  )
}

/**
 * Lifts the temporary restrictions (certain nodes, encrypted pools) that served to place the new
 * volume `name` next to `source`, the VM's current boot volume. Only the restrictions in the spec
 * of `source` remain. Stores and returns the volume.
 */
function liftTemporaryRestrictions(draft: Draft, name: string, source: Volume): Volume {
  endEncryptionRequirement(draft, name, source.spec)
  const placed = draft.get('volume', name)!

  // `source` stays in its placement groups until the disks are switched, so the new volume cannot
  // join them yet.
  const rules = placed.spec.rules && { ...placed.spec.rules, affinities: [], groups: [] }
  const volume = {
    ...placed,
    spec: { ...placed.spec, nodes: source.spec.nodes, ...(rules && { rules }) },
  }

  draft.put('volume', name, volume)
  return volume
}

/** Raises FAILED_PRECONDITION unless a reinstall may delete the VM's boot volume. */
export function requireDeletable(state: StateView, vm: VirtualMachine, volume: Volume): void {
  const { name } = volume.meta
  refuseProtected('VM', vm, KEEP_HINT)
  refuseProtected('volume', volume, KEEP_HINT)

  const problem = `cannot reinstall VM "${vm.meta.name}": its boot volume "${name}"`
  if (blockingSnapshots(state, name).size > 0) {
    refuseOccupied(`${problem} has snapshots`, `delete them, ${KEEP_HINT}`)
  }

  if (state.nodeIndex.vmsOf(name).size > 1) {
    refuseOccupied(`${problem} is also used by another VM`, `detach it there, ${KEEP_HINT}`)
  }
}

/** Why a running reinstall keeps the old volume; undefined if it deletes it. */
export function whyOldVolumeIsKept(
  state: StateView,
  vm: VirtualMachine,
  goal: Reinstall,
): string | undefined {
  const { name } = goal.oldVolume
  // The VM can be edited, protected or snapshotted while the image is being written.
  const isOwned = newVolumesOf(vm.spec).some((volume) => volume.name === name && !volume.keep)
  if (goal.keepsOldVolume || !isOwned) return 'it is marked to be kept'

  // Any error that a deletion would raise is the reason to keep the volume.
  return refusalOf(() => requireDeletable(state, vm, findVolume(state, name)))
}

/** Deletes a volume as a user would, unless that is refused. Returns the outcome as text. */
export function discardVolume(draft: Draft, name: string): string {
  const refusal = refusalOf(() =>
    includeDecision(draft, (state) =>
      decideDeleteVolume(state, { type: 'DeleteVolume', stamp: draft.stamp, name }),
    ),
  )

  return refusal === undefined ? `deleted volume ${name}` : `kept volume ${name} (${refusal})`
}
