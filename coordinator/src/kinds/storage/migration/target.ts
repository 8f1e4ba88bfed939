/** Chooses the spec and the replicas that a volume has after a storage migration. */

import { isCode } from '@keelson/shared/errors'
import type { Replica, Volume, VolumeSpec } from '@keelson/shared/model'
import { demandOfVolume, placeTiebreaker, placeVolume } from '../../../placement/index.ts'
import { dataBytesOf, type StateView } from '../../../state/index.ts'
import { type CommandOf, notPlaceable } from '../../common/index.ts'
import { refuseInvalid, refuseVolume } from '../../common/refuse.ts'
import {
  alwaysUsesDrbd,
  freeDrbdNodeId,
  newReplicas,
  newTiebreaker,
  type PoolLocation,
  withNewDataReplica,
} from '../replica/allocation.ts'
import { isEncryptedAtRest } from '../replica/encryption.ts'
import { placeAddedReplica } from '../replica/move-target.ts'
import { dataReplicas } from '../replica/preconditions.ts'
import { checkVolumeNames, completeVolumeSpec } from '../replica/volume-record.ts'
import { isReplicated } from '../volume/attach.ts'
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

  // With a new class, an empty pool and a count of 0 are filled in from that class.
  const isNewClass = !!storageClass && storageClass !== spec.storageClass
  const next = completeVolumeSpec(state, {
    ...spec,
    storageClass: storageClass || spec.storageClass,
    pool: pool || (isNewClass ? '' : spec.pool),
    replicas: replicas || (isNewClass ? 0 : spec.replicas),
    nodes: spec.nodes.length > 0 && nodes.length > 0 ? nodes.toSorted() : spec.nodes,
    ...(encrypted && { encrypted }),
  })
  if (nodes.length > 0 && (nodes.length !== next.replicas || new Set(nodes).size < nodes.length)) {
    refuseInvalid(`name one node for each replica: the volume would have ${next.replicas}`)
  }

  checkVolumeNames(state, { ...next, nodes })
  return next
}

/**
 * Builds the new replicas of a storage migration, with a tiebreaker if they need one. They go on
 * the requested nodes, or else preferably on the nodes of the old replicas. `copyNode` is the node
 * that copies the data. Raises RESOURCE_EXHAUSTED and FAILED_PRECONDITION.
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
  const nodes = (
    requestedNodes.length > 0 ? requestedNodes : dataReplicas(volume).map(({ node }) => node)
  ).toSorted((a, b) => Number(b === copyNode) - Number(a === copyNode))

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

  // Place the first replica alone, then add the others one by one.
  const copyBytes = dataBytesOf(volume)
  const { places, report } = placeVolume(
    state,
    { ...meta, uid: stamp.uid },
    { ...demand, replicas: 1, replicaRules: [], rules: { ...demand.rules, nodes: [firstNode] } },
    { explain: dryRun, replicated, copyBytes },
  )
  if (places.length === 0) throw notPlaceable(report)

  const noTiebreaker = ''
  let replicas: readonly Replica[] = withExpectedBytes(
    newReplicas(state, places, noTiebreaker, replicated),
    copyBytes,
  )

  /**
   * Places one more replica on `node`, or anywhere if that is empty. If it does not fit there and
   * the user named no nodes, tries again on any node.
   */
  function placeNext(node = ''): PoolLocation {
    const partial: Volume = { meta, spec: placementSpec, status: { ...volume.status, replicas } }
    try {
      return placeAddedReplica(state, partial, { dryRun, node, pool: '', stamp, volume: meta.name })
        .place
    } catch (error) {
      if (node === '' || requestedNodes.length > 0 || !isCode(error, 'RESOURCE_EXHAUSTED')) {
        throw error
      }

      return placeNext()
    }
  }

  while (replicas.length < spec.replicas) {
    replicas = withNewDataReplica(state, replicas, placeNext(nodes[replicas.length])).replicas
  }

  const tiebreaker = placeTiebreaker(
    state,
    meta,
    demand,
    replicas.map(({ node }) => node),
  )
  if (tiebreaker === '') return replicas
  return [...replicas, newTiebreaker(state, tiebreaker, freeDrbdNodeId(replicas))]
}
