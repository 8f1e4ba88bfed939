/**
 * Places a clone like a new VM. Its volumes start in the pools of their snapshots, so this plans
 * where they move from there.
 */
import {
  NO_RULES,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type Volume,
} from '@keelson/shared/model'
import { brokenVolumeRules, type VmPlacement } from '../../../placement/index.ts'
import {
  type Draft,
  dataBytesOf,
  dataReplicas,
  isReplicated,
  type Relocation,
  type ReservedSpace,
  type StateView,
} from '../../../state/index.ts'
import { stateAfter } from '../../common/compose.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { protectionOf } from '../../copies/index.ts'
import { transferProblem } from '../../storage/replica/transfer.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import type { VmFromVolumes } from '../vm/from-volumes.ts'
import { needsPlacement } from '../vm/phase.ts'
import { placeNewVm } from '../vm/place.ts'

/**
 * Plans the node of a clone and the pools to which its volumes move. The volumes start in the pools
 * of their source; the result is undefined if they stay there.
 *
 * Raises RESOURCE_EXHAUSTED if no placement is found, although the clone has to start, or the
 * request named nodes or a storage class (`isClassChosen`).
 */
export function planRelocation(
  draft: Draft,
  { labels, name, ownedVolumes, spec, tenant = '' }: VmFromVolumes,
  isClassChosen: boolean,
): Relocation | undefined {
  const { stamp, state } = draft
  const { nodes } = spec.rules
  const request = { name, labels, tenant, stamp }
  const volumes = ownedVolumes.map((id) => draft.get('volume', id)!)
  const isCompliant = (volume: Volume): boolean => brokenVolumeRules(state, volume).length === 0

  // First option: place only the VM, and leave its volumes where they are.
  const inPlace = placeNewVm(stateAfter(draft), request, spec)
  const fitsInPlace = inPlace.node !== ''

  if (fitsInPlace && volumes.every((volume) => canStayInPlace(state, volume, nodes))) {
    return undefined
  }

  // Second option: place the VM and its volumes from scratch. No reservation means no fit.
  const placement = placeNewVm(state, request, withNewVolumes(state, spec, volumes))
  const { node, reserved } = placement
  if (!reserved) {
    // Leave the volumes where they are, unless that fails to give the user what was requested.
    const needsNode = !fitsInPlace && (needsPlacement(spec) || nodes.length > 0)
    if (needsNode || (isClassChosen && !volumes.every(isCompliant))) {
      throw notPlaceable(placement.report)
    }

    return undefined
  }

  // The second option fits. Reserve the VM's node, and pool space for each replica that has to
  // move.
  const replicas = plannedReplicas(state, volumes, placement)
  const reservedSpace = replicas.flatMap((location) => spaceFor(draft, location))
  const relocation: Relocation = { node, reserved, replicas, reservedSpace, moves: [] }

  // The first option is no fallback if the VM did not fit there, or a volume breaks its rules.
  if (!inPlace.reserved || !volumes.every(isCompliant)) return relocation

  // The first option works too, so keep it as the fallback for a failed move.
  const fallback: Relocation = {
    node: inPlace.node,
    reserved: inPlace.reserved,
    replicas: volumes.flatMap(currentLocations),
    moves: [],
  }

  const hasNothingToMove = replicas.length === 0
  return hasNothingToMove ? undefined : { ...relocation, fallback }
}

/**
 * Whether a clone's volume can stay in its source's pools. It must be replicated, so that it does
 * not tie the VM to one node, meet its placement rules, and have a replica on a node that the VM
 * may use. An empty `allowedNodes` allows every node.
 */
function canStayInPlace(
  state: StateView,
  volume: Volume,
  allowedNodes: readonly string[],
): boolean {
  return (
    isReplicated(volume) &&
    brokenVolumeRules(state, volume).length === 0 &&
    (allowedNodes.length === 0 || allowedNodes.some((node) => hasDataReplicaOn(volume, node)))
  )
}

/**
 * The planned node and pool of each replica of the clone's volumes. A volume is left out if it is
 * already on the VM's node and meets its rules, unless it also has to serve a failover node.
 */
function plannedReplicas(
  state: StateView,
  volumes: readonly Volume[],
  placement: VmPlacement,
): Relocation['replicas'] {
  const hasFailoverNode = placement.standbyNode !== ''

  return volumes.flatMap((volume, index) => {
    const isWellPlaced =
      hasDataReplicaOn(volume, placement.node) && brokenVolumeRules(state, volume).length === 0
    if (isWellPlaced && !hasFailoverNode) return []

    return placement.volumes[index]!.map((location) => ({ volume: volume.meta.name, ...location }))
  })
}

function currentLocations(volume: Volume): Relocation['replicas'] {
  return dataReplicas(volume).map(({ node, pool }) => ({ volume: volume.meta.name, node, pool }))
}

/** Whether the volume has a data replica on the node. */
export function hasDataReplicaOn(volume: Volume, node: string): boolean {
  return dataReplicas(volume).some((replica) => replica.node === node)
}

/** The pool space to reserve for a planned replica; none if its node already has a replica. */
function spaceFor(
  draft: Draft,
  location: Relocation['replicas'][number],
): readonly ReservedSpace[] {
  const volume = draft.get('volume', location.volume)!
  if (hasDataReplicaOn(volume, location.node)) return []

  // The clone is still empty, so estimate the amount of data to copy from its source volume.
  const { sizeBytes, sourceSnapshot } = volume.spec
  const source = draft.get('volume', draft.get('snapshot', sourceSnapshot)?.spec.volume ?? '')
  return [
    { ...location, sizeBytes, copyBytes: Math.min(sizeBytes, source ? dataBytesOf(source) : 0) },
  ]
}

/**
 * The clone's spec with each of `volumes` turned into a request for a new volume, so that the
 * scheduler chooses its pools from scratch. Nodes to which a volume cannot move are excluded.
 */
function withNewVolumes(
  state: StateView,
  spec: VirtualMachineSpec,
  volumes: readonly Volume[],
): VirtualMachineSpec {
  const disks = spec.disks.map((disk): VirtualMachineDisk => {
    const volume = volumes.find(({ meta }) => meta.name === volumeOf(disk))
    if (!volume) return disk

    const { rules: volumeRules = NO_RULES } = volume.spec
    const rules = {
      ...volumeRules,
      excludedNodes: [...volumeRules.excludedNodes, ...unusableNodes(state, volume)],
    }

    const { encrypted } = protectionOf(state, volume)
    const newVolume = {
      name: volume.meta.name,
      keep: false,
      spec: { ...volume.spec, encrypted, rules },
    }

    return { ...disk, source: { type: 'NewVolume', newVolume } }
  })

  return { ...spec, disks }
}

/**
 * The nodes to which the volume cannot move. These include each node whose replica breaks a
 * placement rule, because a move cannot change pools within a node. An unreplicated volume also
 * needs both its current node and the target to support a transfer.
 */
function unusableNodes(state: StateView, volume: Volume): string[] {
  const misplaced = brokenVolumeRules(state, volume).flatMap(({ nodes }) => nodes)
  if (isReplicated(volume)) return misplaced

  const source = dataReplicas(volume)[0]!.node
  const cannotTransferTo = (node: string): boolean =>
    node !== source &&
    [source, node].some((endpoint) => transferProblem(state, endpoint) !== undefined)

  return [...misplaced, ...state.nodes.sortedIds().filter(cannotTransferTo)]
}
