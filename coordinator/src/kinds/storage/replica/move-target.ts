/** Chooses the pool for a moved or added replica, given the replicas that stay. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  contentUidOf,
  isDiskful,
  type PlacementReport,
  RACK_LABEL,
  type Replica,
  type ReplicaRule,
  type Volume,
} from '@keelson/shared/model'
import {
  demandOfVolume,
  effectivePolicy,
  guaranteeRules,
  placeTiebreaker,
  placeVolume,
  type VolumePlacement,
} from '../../../placement/index.ts'
import {
  dataBytesOf,
  replicationProblem,
  replicationProfileOf,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { notPlaceable, refuseInvalid } from '../../common/refuse.ts'
import type { PoolLocation } from './allocation.ts'
import { isEncryptedAtRest } from './encryption.ts'
import { isUnrecordedWriter } from './unrecorded-writers.ts'
import { withStatus } from './volume-record.ts'

/** What is asked for. */
export type MoveRequest = Omit<CommandOf<'MoveReplica'>, 'type'> & {
  /** Whether a user chose `toNode`, and not a drain or rebalance. */
  readonly isTargetNamed?: boolean
  readonly needs?: TargetNeeds | undefined
}

/** What a transfer needs from the new place, in addition to the volume's rules. */
export interface TargetNeeds {
  readonly extraBytes: number
  /** The physical space that the same data takes. */
  readonly extraCopyBytes?: number
  /** Why a node is unsuitable; undefined if it is suitable. */
  problemOn(node: string): string | undefined
}

/** Where a replica goes, and the report about it. */
export interface ReplicaPlacement {
  readonly place: PoolLocation
  readonly report: PlacementReport
}

/**
 * A place for a replica that keeps the rules beside the ones that stay: RESOURCE_EXHAUSTED if there
 * is none. A tiebreaker needs no pool.
 */
export function placeMovedReplica(
  state: StateView,
  volume: Volume,
  leaving: Replica,
  request: MoveRequest,
): ReplicaPlacement {
  if (!isDiskful(leaving)) return placeVote(state, volume, request)
  return placeCopy(state, volume, leaving, request)
}

/** A place for one replica more, with the same refusals. */
export function placeAddedReplica(
  state: StateView,
  volume: Volume,
  { dryRun = false, node, pool, stamp }: Omit<CommandOf<'AddReplica'>, 'type'>,
): ReplicaPlacement {
  return placeCopy(state, volume, undefined, { dryRun, stamp, toNode: node, toPool: pool })
}

const nodeOf = ({ node }: Replica): string => node

function placeVote(
  state: StateView,
  volume: Volume,
  { stamp, toNode, toPool }: MoveRequest,
): ReplicaPlacement {
  const { name } = volume.meta
  const { replicas } = volume.status
  if (toPool !== '') refuseInvalid('a tie-breaker is diskless, so it cannot have a pool')
  if (toNode !== '') findNode(state, toNode)

  const demand = demandOfVolume(volume)
  const { excludedNodes, nodes } = demand.rules
  const rules = {
    ...demand.rules,
    nodes: toNode === '' ? nodes : [toNode],
    // Diskless nodes are already members of the volume.
    excludedNodes: [...excludedNodes, ...replicas.filter((one) => !isDiskful(one)).map(nodeOf)],
  }

  const copies = replicas.filter(isDiskful).map(nodeOf)
  const allowed = toNode === '' || nodes.length === 0 || nodes.includes(toNode)
  const node = allowed ? placeTiebreaker(state, stamp, { ...demand, rules }, copies) : ''
  const who = toNode === '' ? 'no other node can' : `node "${toNode}" cannot`
  if (node === '') throw nowhere(`${who} hold the tie-breaker of volume "${name}"`)

  const report = summaryReport(state, `volume/${name}`, `tie-breaker on ${node}`)
  return { place: { node, pool: '' }, report }
}

/** The report of a decision that chose no pool. */
export function summaryReport(state: StateView, subject: string, summary: string): PlacementReport {
  return {
    subject,
    placeable: true,
    summary,
    replicasRequested: 0,
    nodes: [],
    funnel: [],
    closestMiss: '',
    suggestedFix: '',
    resourceVersion: state.revision,
  }
}

function nowhere(message: string): KeelsonError {
  return new KeelsonError('RESOURCE_EXHAUSTED', message, { reason: 'not-placeable' })
}

/** What is asked of the new place. */
type Target = Omit<MoveRequest, 'fromNode' | 'volume'>

function placeCopy(
  state: StateView,
  volume: Volume,
  leaving: Replica | undefined,
  target: Target,
): ReplicaPlacement {
  // Only a preference, so that a failing disk can still be evacuated.
  if (isEncryptedAtRest(state, volume)) {
    const spec = { ...volume.spec, encrypted: true }
    const { places, report } = findPlace(state, { ...volume, spec }, leaving, target)
    if (places[0]) return { place: places[0], report }

    // Drains and rebalances plan without this preference. A drain then asks for any target.
    const isPlanned = leaving !== undefined && target.toNode !== '' && !target.isTargetNamed
    const anywhere = { ...target, toNode: '', toPool: '' }
    if (isPlanned && findPlace(state, { ...volume, spec }, leaving, anywhere).places[0]) {
      throw nowhere(`volume "${volume.meta.name}" would lose its encryption on ${target.toNode}`)
    }
  }

  const { places, report } = findPlace(state, volume, leaving, target)
  const place = places[0]
  if (place === undefined) throw notPlaceable(report)
  return { place, report }
}

function findPlace(
  state: StateView,
  volume: Volume,
  leaving: Replica | undefined,
  command: Target,
): VolumePlacement {
  const { needs, toNode } = command
  const stays = volume.status.replicas.filter(
    (replica) => replica !== leaving && replica.phase !== 'Deleting',
  )

  const copies = stays.filter(isDiskful)
  const isOffline = leaving !== undefined && leaving.drbdNodeId === undefined
  const whyUnfit = (node: string) => whyOccupied(state, volume, node) ?? needs?.problemOn(node)
  const problemOn = (node: string) =>
    (isOffline ? undefined : whyReplicationIncompatible(state, stays, node)) ?? whyUnfit(node)
  if (isOffline) {
    const nodes = state.nodes.sortedIds().filter((node) => problemOn(node) === undefined)
    const placed = placeAmong(state, volume, command, nodes)
    if (placed) return placed
    throw nowhere(whyNowhere(state, volume, stays, toNode, problemOn))
  }

  const rules = domainRules(state, volume)
  const binding = rules.filter(({ mode }) => mode !== 'PreferDifferent')

  // With two replicas, the tiebreaker is the third vote; with more, losing it and one replica keeps
  // quorum.
  const voting = copies.length === 1 ? stays : copies
  const guaranteed = new Set(nodesBeside(state, voting, guaranteesOf(state, volume)))
  const beside = (others: readonly Replica[], kept: readonly ReplicaRule[]) =>
    nodesBeside(state, others, kept).filter((node) => guaranteed.has(node) && !whyUnfit(node))

  const preferred = toNode === '' ? [beside(stays, rules), beside(copies, rules)] : []
  const allowed = beside(copies, binding)
  let placed: VolumePlacement | undefined
  for (const nodes of [...preferred, allowed]) {
    placed = placeAmong(state, volume, command, nodes)
    if (placed?.places[0]) return placed
  }

  // If no other node is left, a tiebreaker or diskless client gets a disk.
  const diskless = stays.filter((one) => !isDiskful(one)).map(nodeOf)
  const members = allowed.filter((node) => diskless.includes(node))
  const instead = placeAmong(state, withStatus(volume, { replicas: copies }), command, members)
  if (instead?.places[0]) return instead
  if (placed) return placed
  throw nowhere(whyNowhere(state, volume, stays, toNode, problemOn))
}

/**
 * A cluster restore can leave a replica without a record. A new replica would either overwrite its
 * data, or inherit its DRBD metadata and pass for up to date although no peer has tracked it.
 */
function whyOccupied(state: StateView, volume: Volume, node: string): string | undefined {
  // A pool lists such a copy only after its node has received the restored desired state.
  if (state.table('node').get(node)?.awaitsReport) {
    return `${node} has not reported since the restore`
  }

  if (isUnrecordedWriter(volume, node)) return `${node} may have a copy with newer writes`

  const isCopy = (entry: string): boolean =>
    entry.startsWith('volume ') && entry.endsWith(`(${contentUidOf(volume)})`)

  const pool = [...state.nodeIndex.poolsOn(node)].find((id) =>
    state.pools.get(id)?.status.foreignFiles?.some(isCopy),
  )

  return pool && `pool ${pool} has a foreign copy of it; save or delete that copy first`
}

/** Why no node, or not the requested one, can hold a replica in addition to these. */
function whyNowhere(
  state: StateView,
  volume: Volume,
  stays: readonly Replica[],
  toNode: string,
  problemOn: TargetNeeds['problemOn'],
): string {
  const { meta, status } = volume
  const { nodes } = demandOfVolume(volume).rules
  const possible = nodes.length > 0 ? nodes : state.nodes.sortedIds()
  const asked = toNode === '' ? possible : [toNode]
  const holders = asked.filter(
    (node) =>
      !whyOccupied(state, volume, node) &&
      status.replicas.some((replica) => replica.node === node && replica.phase !== 'Deleting'),
  )

  const problems = asked.flatMap((node) => {
    if (!possible.includes(node)) return `only ${nodes.join(', ')} may be used`
    if (holders.includes(node)) return []

    const isLeaving = status.replicas.some((one) => one.node === node && one.phase === 'Deleting')
    return isLeaving ? `${node} is still removing a replica` : problemOn(node)
  })

  const beside = stays.filter(isDiskful).map(({ node }) => node)
  const rule = `it would violate a placement rule together with ${beside.join(', ')}`
  const only = toNode === '' && nodes.length > 0 ? `only ${nodes.join(', ')} may be used: ` : ''
  const taken = holders.length > 1 ? 'have one each already' : 'has one already'
  const reasons = [
    ...(holders.length > 0 ? [`${holders.join(', ')} ${taken}`] : []),
    // Many nodes have the same reason.
    ...[...new Set(problems)].slice(0, 2),
  ]

  const why = problems.includes(undefined) ? rule : `${only}${reasons.join('; ')}`
  const who = toNode === '' ? 'no node can' : `node "${toNode}" cannot`
  return `${who} have a replica of volume "${meta.name}": ${why}`
}

/**
 * The best placement on one of these nodes; undefined if the volume's own rules exclude them all.
 */
function placeAmong(
  state: StateView,
  volume: Volume,
  { dryRun = false, needs, stamp, toNode, toPool }: Target,
  hosts: readonly string[],
): VolumePlacement | undefined {
  if (toNode !== '') findNode(state, toNode)

  const demand = demandOfVolume(volume)
  const { pool, rules } = demand
  if (pool !== '' && toPool !== '' && pool !== toPool) return undefined

  const nodes = hosts.filter(
    (node) =>
      (toNode === '' || node === toNode) &&
      (rules.nodes.length === 0 || rules.nodes.includes(node)) &&
      volume.status.replicas.every((replica) => replica.node !== node),
  )
  if (nodes.length === 0) return undefined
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
    { explain: dryRun, copyBytes: dataBytesOf(volume) + (needs?.extraCopyBytes ?? 0) },
  )
}

/** Whether a replica on `node` is one too many for its failure domain, beside the `others`. */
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
    const sharing = others.filter((one) => one.node !== node && domainOf(one.node) === domain)
    return mode !== 'Same' && domain !== undefined && sharing.length >= maximumPerDomain
  })
}

/** The rules about failure domains: that of the class, then the volume's own. */
function domainRules(state: StateView, { spec }: Volume): readonly ReplicaRule[] {
  const { failureDomain, failureDomainMode } = state.classes.get(spec.storageClass)?.spec ?? {
    failureDomain: RACK_LABEL,
    failureDomainMode: 'PreferDifferent' as const,
  }

  const ofClass = { failureDomain, mode: failureDomainMode, maximumPerDomain: 1 }
  return [ofClass, ...(spec.replicaRules ?? [])]
}

/** What enforced guarantees ask of copies. */
function guaranteesOf(state: StateView, { meta, spec }: Volume): readonly ReplicaRule[] {
  const { tenant = '' } = meta
  return guaranteeRules(
    effectivePolicy(state, { storageClass: spec.storageClass, tenant }),
    spec.replicas,
  )
}

/**
 * Nodes that support replication and satisfy every rule, given the remaining replicas. A tiebreaker
 * among those occupies its failure domain, but need not be colocated with diskful replicas.
 */
function nodesBeside(
  state: StateView,
  stays: readonly Replica[],
  rules: readonly ReplicaRule[],
): readonly string[] {
  const domainOf = (node: string, label: string) =>
    label === '' ? node : state.nodes.get(node)?.meta.labels[label]

  const keeps = (node: string) =>
    rules.every(({ failureDomain: label, maximumPerDomain, mode }) => {
      const domain = domainOf(node, label)
      if (domain === undefined) return false

      const same = (replica: Replica) => domainOf(replica.node, label) === domain
      if (mode === 'Same') return stays.filter(isDiskful).every(same)
      return stays.filter(same).length < maximumPerDomain
    })

  return state.nodes
    .sortedIds()
    .filter((name) => whyReplicationIncompatible(state, stays, name) === undefined && keeps(name))
}

/** Why the replication on a node does not go with that on the nodes that stay. */
export function whyReplicationIncompatible(
  state: StateView,
  stays: readonly Replica[],
  name: string,
): string | undefined {
  const profiles = stays.flatMap(({ node }) => replicationProfileOf(state.nodes.get(node)) ?? [])
  const other = profiles.find(
    ({ quorum }) => quorum !== replicationProfileOf(state.nodes.get(name))?.quorum,
  )

  const hosts = stays.filter(isDiskful).length + 1
  const needs = { hosts, quorum: stays.length >= hosts }
  const problem = replicationProblem(state.nodes.get(name), needs)
  if (problem !== undefined || !other) return problem
  return `its DRBD version is incompatible with ${other.moduleVersion} on the peers`
}
