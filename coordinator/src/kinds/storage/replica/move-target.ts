/** Chooses the pool for a moved or added replica, given the replicas that stay. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  contentUidOf,
  isDiskful,
  type PlacementReport,
  RACK_LABEL,
  type Replica,
  type ReplicaRule,
  storageNameOf,
  type Volume,
} from '@keelson/shared/model'
import {
  demandOfVolume,
  effectivePolicy,
  guaranteeRules,
  placeVolume,
  type VolumePlacement,
} from '../../../placement/index.ts'
import {
  commonNodes,
  companionsOf,
  dataBytesOf,
  foreignVolumesIn,
  futureReplicaNodes,
  hasLocalAccess,
  type ListedForeignVolume,
  replicaNodes,
  replicationProblem,
  replicationProfileOf,
  type StateView,
  volumeSectorBytes,
} from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { findNode, isOnline } from '../../common/lookup.ts'
import { notPlaceable } from '../../common/refuse.ts'
import type { PoolLocation } from './allocation.ts'
import { isEncryptedAtRest } from './encryption.ts'
import { lostDisks } from './retirement.ts'
import { findReplica, withStatus } from './status.ts'
import { isUsedOn } from './unreachable-node.ts'

/** A request to move a replica. */
export type MoveRequest = Omit<CommandOf<'MoveReplica'>, 'type'> & {
  /** Whether a user chose `toNode`, and not a drain or rebalance. */
  readonly isTargetNamed?: boolean
  readonly needs?: TargetNeeds | undefined
  /** The VM whose migration asks for the move. */
  readonly followsVm?: string
}

/** Requirements for a move's target, in addition to the volume's placement rules. */
export interface TargetNeeds {
  /** The provisioned size of the snapshots and other VM disks that must follow the replica. */
  readonly extraBytes: number
  /** The physical space that the data of those snapshots takes. */
  readonly extraCopyBytes?: number
  /** Why a node is unsuitable; undefined if it is suitable. */
  problemOn(node: string): string | undefined
}

/** The pool chosen for a replica, and the report that explains the choice. */
export interface ReplicaPlacement {
  readonly place: PoolLocation
  readonly report: PlacementReport
}

/**
 * Chooses a pool that satisfies the placement rules together with the remaining replicas. Raises
 * RESOURCE_EXHAUSTED if there is none.
 */
export function placeMovedReplica(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  request: MoveRequest,
): ReplicaPlacement {
  return placeDataReplica(state, volume, leaving, request)
}

/** Chooses a pool for an additional replica. Raises RESOURCE_EXHAUSTED if there is none. */
export function placeAddedReplica(
  state: StateView,
  volume: Volume,
  { dryRun = false, node, pool, stamp }: Omit<CommandOf<'AddReplica'>, 'type'>,
): ReplicaPlacement {
  return placeDataReplica(state, volume, undefined, { dryRun, stamp, toNode: node, toPool: pool })
}

const nodeOf = ({ node }: Replica): string => node

function placementError(message: string): KeelsonError {
  return new KeelsonError('RESOURCE_EXHAUSTED', message, { reason: 'not-placeable' })
}

/** The fields of a request that constrain the new replica's node and pool. */
type TargetRequest = Omit<MoveRequest, 'fromNode' | 'volume'>

/**
 * Chooses the pool for a new data replica. `leaving` is the replica that it replaces in a move, and
 * undefined in an add. Raises RESOURCE_EXHAUSTED if no pool is suitable.
 */
function placeDataReplica(
  state: StateView,
  volume: Volume,
  leaving: Replica | undefined,
  target: TargetRequest,
): ReplicaPlacement {
  // Try encrypted pools first. This is only a preference, so that a failing disk can be evacuated.
  if (isEncryptedAtRest(state, volume)) {
    const spec = { ...volume.spec, encrypted: true }
    const { places, report } = findPlace(state, { ...volume, spec }, leaving, target)
    if (places[0]) return { place: places[0], report }

    // A drain or rebalance picks its target without regard to encryption. Reject that target if an
    // encrypted pool is available elsewhere. A drain then retries without naming a target.
    const isTargetFromPlanner =
      leaving !== undefined && target.toNode !== '' && !target.isTargetNamed

    const anywhere = { ...target, toNode: '', toPool: '' }
    if (isTargetFromPlanner && findPlace(state, { ...volume, spec }, leaving, anywhere).places[0]) {
      throw placementError(
        `volume "${volume.meta.name}" would lose its encryption on ${target.toNode}`,
      )
    }
  }

  const { places, report } = findPlace(state, volume, leaving, target)
  const place = places[0]
  if (place === undefined) throw notPlaceable(report)
  return { place, report }
}

/**
 * Searches for a pool for a new data replica, which replaces `leaving` if that is given. If nodes
 * are eligible but none of their pools fits, the result has no `places`, and its report says why.
 * Raises RESOURCE_EXHAUSTED if no node is eligible at all.
 */
function findPlace(
  state: StateView,
  volume: Volume,
  leaving: Replica | undefined,
  request: TargetRequest,
): VolumePlacement {
  const { needs, toNode } = request
  const remaining = volume.status.replicas.filter(
    (replica) => replica !== leaving && replica.phase !== 'Deleting',
  )

  // A volume without DRBD moves offline. It needs no DRBD on the target and, with its single
  // replica, has no failure domain rules.
  const isOfflineMove = leaving !== undefined && leaving.drbdNodeId === undefined

  const whyUnfit = (node: string) =>
    whyMayHoldUnrecordedCopy(state, volume, node) ??
    whyWriterStaysDiskless(state, volume, node) ??
    (leaving && whyVmCouldNotLeave(state, volume, leaving, node)) ??
    needs?.problemOn(node)

  // `placeByDomainRules` checks DRBD compatibility itself, and so gets only `whyUnfit`.
  const whyIncompatibleOrUnfit = (node: string) =>
    (isOfflineMove ? undefined : whyReplicationIncompatible(state, remaining, node)) ??
    whyUnfit(node)

  const suitableNodes = () =>
    state.nodes.sortedIds().filter((node) => whyIncompatibleOrUnfit(node) === undefined)

  const placement = isOfflineMove
    ? placeAmong(state, volume, request, suitableNodes())
    : placeByDomainRules(state, volume, remaining, request, whyUnfit)
  if (placement) return placement
  throw placementError(whyNotPlaceable(state, volume, remaining, toNode, whyIncompatibleOrUnfit))
}

/**
 * Places a new DRBD replica so that it meets the failure domain rules together with the `remaining`
 * replicas. Nodes for which `whyUnfit` names a problem are skipped. The result has no `places` if
 * no pool fits, and is undefined if no new node is eligible.
 */
function placeByDomainRules(
  state: StateView,
  volume: Volume,
  remaining: readonly Replica[],
  request: TargetRequest,
  whyUnfit: (node: string) => string | undefined,
): VolumePlacement | undefined {
  const diskful = remaining.filter(isDiskful)
  const rules = domainRules(state, volume)
  const hardRules = rules.filter(({ mode }) => mode !== 'PreferDifferent')

  // The guarantees of the placement policy always apply.
  const nodesMeetingGuarantees = new Set(
    nodesSatisfyingRules(state, diskful, guaranteesOf(state, volume)),
  )

  const eligibleNodes = (others: readonly Replica[], appliedRules: readonly ReplicaRule[]) =>
    nodesSatisfyingRules(state, others, appliedRules).filter(
      (node) => nodesMeetingGuarantees.has(node) && !whyUnfit(node),
    )

  // Try these sets of nodes in turn: those with the volumes that this one is used with, those that
  // meet all rules, those that do if diskless replicas are ignored, and those that meet only the
  // mandatory rules.
  const allowed = eligibleNodes(diskful, hardRules)
  const isAnyNode = request.toNode === ''
  const preferred = isAnyNode
    ? [
        ...besideCompanions(state, volume, allowed),
        eligibleNodes(remaining, rules),
        eligibleNodes(diskful, rules),
      ]
    : []

  let placement: VolumePlacement | undefined
  for (const nodes of [...preferred, allowed]) {
    placement = placeAmong(state, volume, request, nodes)
    if (placement?.places[0]) return placement
  }

  // If no other node is left, a diskless client gets a disk.
  const diskless = remaining.filter((replica) => !isDiskful(replica)).map(nodeOf)
  const allowedDiskless = allowed.filter((node) => diskless.includes(node))
  const withoutDiskless = withStatus(volume, { replicas: diskful })
  const onDisklessNode = placeAmong(state, withoutDiskless, request, allowedDiskless)
  return onDisklessNode?.places[0] ? onDisklessNode : placement
}

/** Those of the `nodes` that have all of the volume's companions, and those that have any. */
function besideCompanions(state: StateView, volume: Volume, nodes: readonly string[]): string[][] {
  const companions = companionsOf(state, volume)
  return [commonNodes(companions, futureReplicaNodes), companions.flatMap(futureReplicaNodes)].map(
    (wanted) => nodes.filter((node) => wanted.includes(node)),
  )
}

/**
 * A primary that gains a disk is a writer that resyncs, which local access is meant to avoid. It
 * also vouches for no peer meanwhile, and only its word shows that a lost disk had no write alone.
 */
function whyWriterStaysDiskless(
  state: StateView,
  volume: Volume,
  node: string,
): string | undefined {
  const isClient = findReplica(volume, node)?.role === 'Diskless' && isUsedOn(volume, node)
  if (!isClient) return undefined

  const problem = `${node} writes to it as a diskless client, and can get a replica once it has`
  if (hasLocalAccess(state, volume)) return `${problem} detached`

  const [lost] = lostDisks(volume)
  return lost && `${problem} stopped using ${lost}`
}

/**
 * A move off a VM's node ends only when the VM has left, and a disk that is moving cannot follow it
 * elsewhere. All such moves must therefore leave the VM one node that has each of their volumes.
 */
function whyVmCouldNotLeave(
  state: StateView,
  volume: Volume,
  { node: fromNode }: Replica,
  toNode: string,
): string | undefined {
  const tiesVm = (disk: Volume): boolean => isUsedOn(disk, fromNode) && hasLocalAccess(state, disk)
  if (!isOnline(state, fromNode) || !tiesVm(volume)) return undefined

  const ownNodes = [...replicaNodes(volume).filter((node) => node !== fromNode), toNode]
  for (const vm of [...state.nodeIndex.vmsOf(volume.meta.name)].sort()) {
    const moving = (state.virtualMachines.get(vm)?.status.disks ?? [])
      .flatMap((disk) => state.volumes.get(disk.volume) ?? [])
      .filter((disk) => disk.status.move?.fromNode === fromNode && disk.status.move.toNode !== '')
      .filter(tiesVm)

    const common = commonNodes(moving, futureReplicaNodes)
    if (moving.length === 0 || common.some((node) => ownNodes.includes(node))) continue

    const { meta, status } = moving[0]!
    return `VM "${vm}" could not leave ${fromNode}, because its disk "${meta.name}" is moving to ${status.move!.toNode}`
  }

  return undefined
}

/**
 * Why the node may already hold an unrecorded copy of the volume, and so must not get a new
 * replica; undefined if it holds none.
 *
 * A cluster restore can leave such a copy. A new replica would either overwrite its data, or
 * inherit its DRBD metadata and pass for up to date although no peer has tracked it.
 */
function whyMayHoldUnrecordedCopy(
  state: StateView,
  volume: Volume,
  node: string,
): string | undefined {
  // A node also cannot have two devices of one name.
  const isCopy = ({ name, uid }: ListedForeignVolume): boolean =>
    uid === contentUidOf(volume) || name === storageNameOf(volume)

  const pool = [...state.nodeIndex.poolsOn(node)].find((id) =>
    foreignVolumesIn(state.pools.get(id)!).some(isCopy),
  )

  return pool && `pool ${pool} has a foreign copy of it; save or delete that copy first`
}

/**
 * Builds the error message for a replica that cannot be placed on `toNode` (empty for any node),
 * such as: no node can have a replica of volume "db": n1 has one already; n2 is still removing a
 * replica. `remaining` are the replicas that stay, and `problemOn` says why a node is unsuitable.
 */
function whyNotPlaceable(
  state: StateView,
  volume: Volume,
  remaining: readonly Replica[],
  toNode: string,
  problemOn: TargetNeeds['problemOn'],
): string {
  const { meta, status } = volume
  const { nodes: restrictedTo } = demandOfVolume(volume).rules
  const allowedNodes = restrictedTo.length > 0 ? restrictedTo : state.nodes.sortedIds()
  const isAnyNode = toNode === ''
  const candidates = isAnyNode ? allowedNodes : [toNode]

  // The nodes that merely have a recorded replica are listed together in the message.
  const nodesWithReplica = candidates.filter(
    (node) =>
      !whyMayHoldUnrecordedCopy(state, volume, node) &&
      !whyWriterStaysDiskless(state, volume, node) &&
      status.replicas.some((replica) => replica.node === node && replica.phase !== 'Deleting'),
  )

  // The other nodes get their own reason, as does a forbidden node that has a replica. The reason
  // is undefined if nothing is wrong with the node itself.
  const otherCandidates = candidates.filter(
    (node) => !allowedNodes.includes(node) || !nodesWithReplica.includes(node),
  )

  const problems = otherCandidates.map((node) => {
    if (!allowedNodes.includes(node)) return `only ${restrictedTo.join(', ')} may be used`

    const isLeaving = status.replicas.some(
      (replica) => replica.node === node && replica.phase === 'Deleting',
    )

    return isLeaving ? `${node} is still removing a replica` : problemOn(node)
  })

  const refusal = isAnyNode ? 'no node can' : `node "${toNode}" cannot`
  const headline = `${refusal} have a replica of volume "${meta.name}"`

  // If nothing is wrong with some candidate itself, a placement rule must have excluded it.
  if (problems.includes(undefined)) {
    const dataNodes = remaining.filter(isDiskful).map(({ node }) => node)
    return `${headline}: it would violate a placement rule together with ${dataNodes.join(', ')}`
  }

  const restriction =
    isAnyNode && restrictedTo.length > 0 ? `only ${restrictedTo.join(', ')} may be used: ` : ''

  return `${headline}: ${restriction}${summarizeNodeProblems(nodesWithReplica, problems)}`
}

/** Lists the nodes that already have a replica, then up to two distinct problems of other nodes. */
function summarizeNodeProblems(
  nodesWithReplica: readonly string[],
  problems: readonly (string | undefined)[],
): string {
  const reasons = [...new Set(problems)].slice(0, 2)
  if (nodesWithReplica.length > 0) {
    const alreadyHave = nodesWithReplica.length > 1 ? 'have one each already' : 'has one already'
    reasons.unshift(`${nodesWithReplica.join(', ')} ${alreadyHave}`)
  }

  return reasons.join('; ')
}

/**
 * Runs placement for one new replica, limited to the `candidates` nodes. Undefined if no candidate
 * is left after applying the requested node and pool and the volume's own restrictions, and
 * skipping the nodes that already have a replica.
 */
function placeAmong(
  state: StateView,
  volume: Volume,
  { dryRun = false, needs, stamp, toNode, toPool }: TargetRequest,
  candidates: readonly string[],
): VolumePlacement | undefined {
  const isNodeRequested = toNode !== ''
  if (isNodeRequested) findNode(state, toNode) // Raises NOT_FOUND.

  const demand = demandOfVolume(volume)
  const { pool, rules } = demand
  const conflictsWithVolumePool = pool !== '' && toPool !== '' && pool !== toPool
  if (conflictsWithVolumePool) return undefined

  const nodes = candidates.filter((node) => {
    const matchesRequest = !isNodeRequested || node === toNode
    const isAllowed = rules.nodes.length === 0 || rules.nodes.includes(node)
    return (
      matchesRequest &&
      isAllowed &&
      volume.status.replicas.every((replica) => replica.node !== node)
    )
  })
  if (nodes.length === 0) return undefined

  // Place it like a volume with a single replica. The caller has already applied the rules between
  // replicas when it chose the candidates. The request's UID seeds the choice among the pools.
  return placeVolume(
    state,
    { ...volume.meta, uid: stamp.uid },
    {
      ...demand,
      sizeBytes: demand.sizeBytes + (needs?.extraBytes ?? 0),
      pool: toPool || pool,
      replicas: 1,
      replicaRules: [],
      rules: { ...rules, nodes },
    },
    {
      explain: dryRun,
      copyBytes: dataBytesOf(volume) + (needs?.extraCopyBytes ?? 0),
      sectorBytes: volumeSectorBytes(state, volume),
    },
  )
}

/** Whether a replica on `node`, together with `others`, exceeds a limit per failure domain. */
export function crowdsDomain(
  state: StateView,
  volume: Volume,
  node: string,
  others: readonly Replica[],
): boolean {
  return domainRules(state, volume).some(({ failureDomain, maximumPerDomain, mode }) => {
    const domainOf = (name: string): string | undefined =>
      state.nodes.get(name)?.meta.labels[failureDomain]

    const domain = domainOf(node)
    const othersInDomain = others.filter(
      (replica) => replica.node !== node && domainOf(replica.node) === domain,
    )

    return mode !== 'Same' && domain !== undefined && othersInDomain.length >= maximumPerDomain
  })
}

/** The failure domain rule of the storage class, followed by the volume's own rules. */
function domainRules(state: StateView, { spec }: Volume): readonly ReplicaRule[] {
  const { failureDomain, failureDomainMode } = state.classes.get(spec.storageClass)?.spec ?? {
    failureDomain: RACK_LABEL,
    failureDomainMode: 'PreferDifferent' as const,
  }

  const classRule = { failureDomain, mode: failureDomainMode, maximumPerDomain: 1 }
  return [classRule, ...(spec.replicaRules ?? [])]
}

/** The replica rules that follow from the enforced guarantees of the volume's placement policy. */
function guaranteesOf(state: StateView, { meta, spec }: Volume): readonly ReplicaRule[] {
  const { tenant = '' } = meta
  return guaranteeRules(
    effectivePolicy(state, { storageClass: spec.storageClass, tenant }),
    spec.replicas,
  )
}

/**
 * Nodes that support replication and satisfy every rule, given the remaining replicas. A client
 * among those occupies its failure domain, but need not be colocated with diskful replicas.
 */
function nodesSatisfyingRules(
  state: StateView,
  remaining: readonly Replica[],
  rules: readonly ReplicaRule[],
): readonly string[] {
  // A failure domain is the value of a node label. If a rule names none, each node is a domain.
  const domainOf = (node: string, label: string) =>
    label === '' ? node : state.nodes.get(node)?.meta.labels[label]

  const satisfiesRules = (node: string) =>
    rules.every(({ failureDomain: label, maximumPerDomain, mode }) => {
      const domain = domainOf(node, label)
      if (domain === undefined) return false

      const isInDomain = (replica: Replica) => domainOf(replica.node, label) === domain
      if (mode === 'Same') return remaining.filter(isDiskful).every(isInDomain)
      return remaining.filter(isInDomain).length < maximumPerDomain
    })

  return state.nodes
    .sortedIds()
    .filter(
      (name) =>
        whyReplicationIncompatible(state, remaining, name) === undefined && satisfiesRules(name),
    )
}

/** Why a node's DRBD cannot replicate with the remaining replicas; undefined if it can. */
export function whyReplicationIncompatible(
  state: StateView,
  remaining: readonly Replica[],
  name: string,
): string | undefined {
  const candidate = state.nodes.get(name)

  // The node must support the resulting layout: one more data replica, and any diskless replicas,
  // which need DRBD's quorum feature.
  const dataReplicaCount = remaining.filter(isDiskful).length + 1
  const hasDiskless = !remaining.every(isDiskful)
  const problem = replicationProblem(candidate, { hosts: dataReplicaCount, quorum: hasDiskless })
  if (problem !== undefined) return problem

  // DRBD 9 and DRBD 8.4 cannot be mixed. Only DRBD 9 supports quorum, which tells them apart.
  const supportsQuorum = replicationProfileOf(candidate)?.quorum
  const incompatible = remaining
    .flatMap(({ node }) => replicationProfileOf(state.nodes.get(node)) ?? [])
    .find(({ quorum }) => quorum !== supportsQuorum)
  if (!incompatible) return undefined
  return `its DRBD version is incompatible with ${incompatible.moduleVersion} on the peers`
}
