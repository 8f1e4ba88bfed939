/** Chooses the spec and the replicas that a volume has after a storage migration. */

import { isCode } from '@keelson/shared/errors'
import type { Replica, Volume, VolumeSpec } from '@keelson/shared/model'
import { demandOfVolume, placeVolume } from '../../../placement/index.ts'
import {
  allowsRemoteAccess,
  dataBytesOf,
  dataReplicas,
  isReplicated,
  type StateView,
  volumeSectorBytes,
} from '../../../state/index.ts'
import { type CommandOf, notPlaceable } from '../../common/index.ts'
import { refuseInvalid, refuseVolume } from '../../common/refuse.ts'
import {
  alwaysUsesDrbd,
  newReplicas,
  type PoolLocation,
  withNewDataReplica,
} from '../replica/allocation.ts'
import { isEncryptedAtRest } from '../replica/encryption.ts'
import { placeAddedReplica } from '../replica/move-target.ts'
import { checkVolumeNames, completeVolumeSpec } from '../replica/volume-record.ts'
import { activeVmsOf } from './checks.ts'
import { withExpectedBytes } from './space.ts'

/** A request to migrate a volume. */
export type MigrationRequest = Omit<CommandOf<'MigrateVolume'>, 'type'>

const MAXIMUM_REPLICAS = 8

/** The volume's spec after the migration. Raises INVALID_ARGUMENT and NOT_FOUND. */
export function targetSpec(
  state: StateView,
  { spec }: Volume,
  request: MigrationRequest,
): VolumeSpec {
  const { encrypted, nodes = [], pool, replicas = 0, storageClass } = request
  if (replicas > MAXIMUM_REPLICAS) {
    refuseInvalid(`a volume can have at most ${MAXIMUM_REPLICAS} replicas, not ${replicas}`)
  }

  // An omitted pool or replica count keeps its value. If the class changes, it is reset instead (to
  // '' or 0), so that `completeVolumeSpec` fills it in from the new class.
  const isNewClass = !!storageClass && storageClass !== spec.storageClass

  // Requested nodes replace a volume's node restriction, but never add one to a volume without it.
  const areNodesRequested = nodes.length > 0
  const isRestrictedToNodes = spec.nodes.length > 0
  const next = completeVolumeSpec(state, {
    ...spec,
    storageClass: storageClass || spec.storageClass,
    pool: pool || (isNewClass ? '' : spec.pool),
    replicas: replicas || (isNewClass ? 0 : spec.replicas),
    nodes: isRestrictedToNodes && areNodesRequested ? nodes.toSorted() : spec.nodes,
    ...(encrypted && { encrypted }),
  })

  const hasDuplicateNode = new Set(nodes).size < nodes.length
  if (areNodesRequested && (nodes.length !== next.replicas || hasDuplicateNode)) {
    refuseInvalid(`name one node for each replica: the volume would have ${next.replicas}`)
  }

  checkVolumeNames(state, { ...next, nodes })
  return next
}

/**
 * Builds the new replicas of a storage migration. They go on the requested nodes, or else
 * preferably on the nodes of the old replicas. `copyNode` is the node that copies the data. Raises
 * RESOURCE_EXHAUSTED and FAILED_PRECONDITION.
 */
export function placeTarget(
  state: StateView,
  volume: Volume,
  spec: VolumeSpec,
  request: MigrationRequest,
  copyNode: string,
): readonly Replica[] {
  const { meta } = volume
  const { dryRun = false, nodes: requestedNodes = [], pool, stamp, storageClass } = request

  // The intended node for each replica, with the copying node first.
  const mayUseOtherNodes = requestedNodes.length === 0
  const currentNodes = dataReplicas(volume).map(({ node }) => node)
  const writerNodes = allowsRemoteAccess(state, spec.storageClass) ? [] : [copyNode]
  const intendedNodes = mayUseOtherNodes
    ? [...new Set([...writerNodes, ...currentNodes])]
    : requestedNodes

  const nodes = intendedNodes.toSorted((a, b) => Number(b === copyNode) - Number(a === copyNode))

  // An encrypted volume stays encrypted, unless the user has named a pool or class.
  const staysEncrypted = !pool && !storageClass && isEncryptedAtRest(state, volume)
  const placementSpec = staysEncrypted ? { ...spec, encrypted: true } : spec
  const demand = demandOfVolume({ meta, spec: placementSpec })
  const firstNode = nodes[0]!
  if (demand.rules.nodes.length > 0 && !demand.rules.nodes.includes(firstNode)) {
    refuseVolume(volume, `is restricted to ${demand.rules.nodes.join(', ')}`)
  }

  // DRBD is also needed to write to a replica on another node. And a DRBD volume keeps using DRBD,
  // because its snapshots contain DRBD's metadata.
  const replicated =
    spec.replicas > 1 ||
    firstNode !== copyNode ||
    isReplicated(volume) ||
    alwaysUsesDrbd(state, spec)

  // QEMU gives a guest the same sectors on any pool, so the disk of a stopped VM may change them.
  const isStoppedDisk =
    state.nodeIndex.vmsOf(meta.name).size > 0 && activeVmsOf(state, volume).length === 0

  const sectorBytes = isStoppedDisk ? undefined : volumeSectorBytes(state, volume)

  // Place the first replica alone, then add the others one by one.
  const copyBytes = dataBytesOf(volume)
  const { places, report } = placeVolume(
    state,
    { ...meta, uid: stamp.uid },
    { ...demand, replicas: 1, replicaRules: [], rules: { ...demand.rules, nodes: [firstNode] } },
    { explain: dryRun, replicated, copyBytes, sectorBytes },
  )
  if (places.length === 0) throw notPlaceable(report)

  let replicas: readonly Replica[] = withExpectedBytes(
    newReplicas(state, places, replicated),
    copyBytes,
  )

  while (replicas.length < spec.replicas) {
    const partial: Volume = { meta, spec: placementSpec, status: { ...volume.status, replicas } }
    const place = placeNextReplica(
      state,
      partial,
      request,
      nodes[replicas.length],
      mayUseOtherNodes,
    )

    replicas = withNewDataReplica(state, replicas, place).replicas
  }

  return replicas
}

/**
 * Places one more replica on `intendedNode`, or on any node if none is given. With
 * `mayUseOtherNodes`, a replica that does not fit on the intended node goes elsewhere.
 */
function placeNextReplica(
  state: StateView,
  volume: Volume,
  { dryRun = false, stamp }: MigrationRequest,
  intendedNode: string | undefined,
  mayUseOtherNodes: boolean,
): PoolLocation {
  const anywhere = { dryRun, node: '', pool: '', stamp, volume: volume.meta.name }

  if (intendedNode) {
    try {
      return placeAddedReplica(state, volume, { ...anywhere, node: intendedNode }).place
    } catch (error) {
      if (!mayUseOtherNodes || !isCode(error, 'RESOURCE_EXHAUSTED')) throw error
    }
  }

  return placeAddedReplica(state, volume, anywhere).place
}
