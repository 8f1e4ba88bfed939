/** Evaluates the effect on VMs and volumes of losing a set of nodes at once. */
import { type Impact, plural, type Shortage } from '@keelson/shared/model'
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'
import { type FailoverPlacement, findFailoverCapacity } from './failover-capacity.ts'
import { formatColumnAmount } from './format.ts'
import { countedColumns, type DisplacedVm, vmResourceNeeds } from './repack.ts'
import { whyCannotRestart } from './restart-blockers.ts'
import type { PlacedRules } from './rules.ts'
import { computeShortages } from './shortages.ts'
import { evaluateVolumeSurvival, nodesWithData, type VolumeSurvival } from './survival.ts'

/** Nodes that are lost together, with their VMs and volumes. */
export interface NodeSetLoss {
  /** Such as "rack=a". */
  readonly name: string
  readonly nodes: readonly number[]
  readonly vms: readonly PlacedVm[]
  /** Volumes with a replica on one of the nodes. */
  readonly volumes: readonly PlacedVolume[]
}

/** Whether a loss is survived. */
export interface LossVerdict {
  readonly holds: boolean
  /**
   * Whether failure is proven. If neither this nor `holds` is true, the search was inconclusive.
   */
  readonly impossible: boolean
  /** One sentence with numbers. */
  readonly summary: string
  /** The volumes that become unavailable, followed by the VMs that cannot restart. */
  readonly breaks: readonly Impact[]
  readonly shortages: readonly Shortage[]
  /** The number of volumes that lose their only replica, which no guarantee covers. */
  readonly unreplicatedCount: number
  /** Where each VM would restart, by name. */
  readonly restarts: ReadonlyMap<string, number>
}

/**
 * Simulates losing a set of nodes at once. The verdict `holds` if every replicated volume stays
 * usable and every VM under a guarantee can restart; otherwise `breaks` lists those that do not.
 * Workloads that offline nodes have already stopped are ignored. `lost` has 1 for each node of the
 * loss, and for each node that is already offline.
 */
export function evaluateLoss(
  fleet: Fleet,
  rules: PlacedRules,
  loss: NodeSetLoss,
  lost: Uint8Array = lostNodeMask(fleet, rules, loss.nodes),
): LossVerdict {
  const volumes = evaluateVolumes(fleet, rules, loss, lost)
  const vms = classifyVms(fleet, rules, loss, lost)
  const failover = findFailoverCapacity(fleet, vms.displacedVms, lost)
  const unplacedVmBreaks = failover.packing.unplaced.map(
    (displaced): Impact => ({
      subject: `vm/${displaced.vm.name}`,
      kind: 'Stops',
      reason: whyCannotRestart(fleet, rules, displaced, lost),
    }),
  )

  const breaks = [...volumes.breaks, ...vms.cutOff, ...unplacedVmBreaks]
  const noLocation = ''

  // `freeCapacity` is absent if every VM fits on its assigned failover node, so nothing is short.
  const shortages = failover.freeCapacity
    ? computeShortages(fleet, failover.freeCapacity, failover.packing.unplaced, noLocation)
    : []

  const outcome = { fleet, loss, volumes, vms, failover, breaks, shortages }

  return {
    holds: breaks.length === 0,
    // Whether the failure is proven, as opposed to the search merely finding no placement.
    impossible: failover.proof !== null || volumes.breaks.length > 0,
    summary: breaks.length === 0 ? describeSurvival(outcome) : describeFailure(outcome),
    breaks,
    shortages,
    unreplicatedCount: volumes.unreplicated,
    restarts: failover.packing.nodes,
  }
}

/** An array by node index with 1 for the given `nodes` and for all nodes that are offline. */
export function lostNodeMask(
  { nodeCount }: Fleet,
  { offline }: PlacedRules,
  nodes: readonly number[],
): Uint8Array {
  const lost = new Uint8Array(nodeCount)
  if (offline) lost.set(offline)

  for (const node of nodes) lost[node] = 1
  return lost
}

interface VolumeVerdicts {
  readonly breaks: readonly Impact[]
  /** The number of volumes that stay usable with fewer replicas. */
  readonly reduced: number
  /** The number of volumes that lose their only replica. */
  readonly unreplicated: number
}

/**
 * Lists the volumes that a loss of nodes makes unusable (`breaks`), and counts those that stay
 * usable with fewer replicas (`reduced`). Only counts single-replica volumes, which no guarantee
 * covers, and skips volumes that were unusable before the loss.
 */
function evaluateVolumes(
  fleet: Fleet,
  rules: PlacedRules,
  { volumes }: NodeSetLoss,
  lost: Uint8Array,
): VolumeVerdicts {
  const breaks: Impact[] = []
  let reduced = 0
  let unreplicated = 0
  for (const volume of volumes) {
    const copies = rules.copies(volume.name)
    const alreadyUnusable =
      rules.offline && !evaluateVolumeSurvival(fleet, volume, copies, rules.offline).usable
    if (alreadyUnusable) continue

    const survival = evaluateVolumeSurvival(fleet, volume, copies, lost)
    if (survival.usable) {
      if (survival.replicas < survival.total) reduced++
    } else if (hasSingleReplica(volume)) {
      unreplicated++
    } else {
      breaks.push({
        subject: `volume/${volume.name}`,
        kind: 'Unavailable',
        reason: describeVolumeLoss(survival),
      })
    }
  }

  return { breaks, reduced, unreplicated }
}

function hasSingleReplica({ pools }: PlacedVolume): boolean {
  return pools.length < 2
}

/** Explains why a volume is unusable after a loss. */
export function describeVolumeLoss(survival: VolumeSurvival): string {
  const { losesSoleCopy, replicas, total, upToDate } = survival
  if (replicas === 0) {
    return total === 1 ? 'its only replica is lost' : `all ${total} replicas are lost`
  }

  if (upToDate === 0) {
    return `none of its ${total} replicas would be both available and up to date`
  }

  return losesSoleCopy
    ? 'its newest writes may be only on the lost node'
    : `with ${upToDate} of ${total} replicas left and up to date, its newest writes may be missing`
}

interface AffectedVms {
  /** VMs that must restart on another node. */
  readonly displacedVms: readonly DisplacedVm[]
  /** VMs that need a replicated volume that is also lost. */
  readonly cutOff: readonly Impact[]
  /** The number of VMs that no guarantee covers, or that lose a volume's only replica. */
  readonly uncovered: number
}

/**
 * Sorts the VMs of lost nodes into three groups. `displacedVms` need a new node. `cutOff` VMs
 * cannot restart, because a replicated volume is unusable. `uncovered` counts the VMs that no
 * guarantee protects, including those that lose a single-replica volume. VMs on nodes that were
 * already offline are skipped.
 */
function classifyVms(
  fleet: Fleet,
  rules: PlacedRules,
  { vms }: NodeSetLoss,
  lost: Uint8Array,
): AffectedVms {
  const columns = countedColumns(fleet)
  const displacedVms: DisplacedVm[] = []
  const cutOff: Impact[] = []
  let uncovered = 0
  for (const vm of vms) {
    if (rules.offline?.[vm.node] === 1) continue

    const vmRules = rules.vm(vm.name)
    const volumes = vm.volumes.flatMap((name) => fleet.volumes.get(name) ?? [])
    const unusable = volumes.filter(
      (volume) => !evaluateVolumeSurvival(fleet, volume, rules.copies(volume.name), lost).usable,
    )

    const exempt = vmRules.failoverMode === 'None' || vm.pinned
    if (exempt || unusable.some(hasSingleReplica)) {
      uncovered++
    } else if (unusable.length > 0) {
      cutOff.push({
        subject: `vm/${vm.name}`,
        kind: 'Stops',
        reason: `it needs volume/${unusable[0]!.name}, which cannot be used`,
      })
    } else {
      displacedVms.push({
        vm,
        needs: vmResourceNeeds(vm, columns),
        dataNodes: survivingDataNodes(fleet, rules, vm, lost),
        mask: vmRules.nodes,
        priority: vmRules.priority,
      })
    }
  }

  return { displacedVms, cutOff, uncovered }
}

/**
 * The surviving nodes with an up-to-date replica of each of a VM's volumes; undefined if the VM has
 * no volumes or does not require local replicas.
 */
export function survivingDataNodes(
  fleet: Fleet,
  rules: PlacedRules,
  { name, volumes }: PlacedVm,
  lost: Uint8Array,
): number[] | undefined {
  if (rules.vm(name).locality !== 'Required') return undefined

  const placedVolumes = volumes.flatMap((volume) => fleet.volumes.get(volume) ?? [])
  if (placedVolumes.length === 0) return undefined

  const [nodesOfFirstVolume, ...nodesOfOtherVolumes] = placedVolumes.map((volume) =>
    nodesWithData(fleet, volume, rules.copies(volume.name), lost),
  )

  return nodesOfFirstVolume!.filter((node) =>
    nodesOfOtherVolumes.every((nodes) => nodes.includes(node)),
  )
}

interface LossOutcome {
  readonly fleet: Fleet
  readonly loss: NodeSetLoss
  readonly volumes: VolumeVerdicts
  readonly vms: AffectedVms
  readonly failover: FailoverPlacement
  readonly breaks: readonly Impact[]
  readonly shortages: readonly Shortage[]
}

/** Summarizes in one sentence how a survivable loss of nodes affects VMs and volumes. */
function describeSurvival({ fleet, failover, loss, vms, volumes }: LossOutcome): string {
  const parts: string[] = []
  const nodeByRestartedVm = failover.packing.nodes
  const restartCount = nodeByRestartedVm.size
  if (restartCount > 0) {
    const vmsStart = restartCount === 1 ? '1 VM starts' : `all ${restartCount} VMs start`
    parts.push(`${vmsStart} again, ${describeFullestNode(fleet, failover)}`)
  }

  if (volumes.reduced > 0) {
    const verb = volumes.reduced === 1 ? 'keeps' : 'keep'
    parts.push(`${plural(volumes.reduced, 'volume')} ${verb} data and quorum with fewer replicas`)
  }

  parts.push(...describeUnreplicated(volumes))

  if (vms.uncovered > 0) {
    const verb = vms.uncovered === 1 ? 'stops' : 'stop'
    parts.push(`${plural(vms.uncovered, 'VM')} without a guarantee ${verb}`)
  }

  return `${loss.name}: ${parts.length === 0 ? 'no VM or volume is affected' : parts.join('; ')}`
}

/**
 * Describes the tightest spot after a failover, as "the fullest node n2 with <amount> to spare". Of
 * the nodes that receive VMs, picks the node and resource with the smallest free share.
 */
function describeFullestNode(
  fleet: Fleet,
  { free, packing: { nodes: restartNodes } }: FailoverPlacement,
): string {
  const columns = countedColumns(fleet)
  let fullest = { node: -1, resource: 0, freeShare: Infinity }
  for (const node of new Set(restartNodes.values())) {
    for (const [resource, column] of columns.entries()) {
      const capacity = fleet.columns[column]!.capacity[node]!
      // A resource that the node does not have is never the tightest.
      const freeShare = capacity > 0 ? free(node, resource) / capacity : Infinity
      if (freeShare < fullest.freeShare) fullest = { node, resource, freeShare }
    }
  }

  if (fullest.node < 0) return 'with capacity to spare'

  const { name } = fleet.columns[columns[fullest.resource]!]!
  const spare = formatColumnAmount(name, Math.max(0, free(fullest.node, fullest.resource)))
  return `the fullest node ${fleet.nodes[fullest.node]!.name} with ${spare} to spare`
}

/**
 * Summarizes in one sentence why a loss of nodes is not survived: the VMs that fit nowhere (and
 * whether that is proven), the VMs that lose their volumes, and the unusable volumes.
 */
function describeFailure({ breaks, failover, loss, vms, shortages, volumes }: LossOutcome): string {
  const parts: string[] = []
  const { unplaced } = failover.packing
  if (unplaced.length > 0) {
    const total = vms.displacedVms.length
    const amounts = shortages.map(({ missing, resource }) => formatShortage(resource, missing))
    const shortfall = amounts.length > 0 ? `: ${amounts.join(' and ')} short` : ''
    const proof = failover.proof
      ? `proven, ${failover.proof}`
      : 'not proven, but no placement was found'

    const verb = total === 1 ? 'finds' : 'find'

    // "find no room" means that capacity is short, "find no node" that no node is allowed.
    const noun = amounts.length > 0 ? 'room' : 'node'
    parts.push(
      `${unplaced.length} of ${plural(total, 'VM')} ${verb} no ${noun}${shortfall} (${proof})`,
    )
  }

  const cutOff = vms.cutOff.length
  if (cutOff > 0) {
    parts.push(cutOff === 1 ? '1 VM loses its volumes' : `${cutOff} VMs lose their volumes`)
  }

  if (volumes.breaks.length > 0) {
    parts.push(`${plural(volumes.breaks.length, 'replicated volume')} cannot be used`)
  }

  parts.push(...describeUnreplicated(volumes))
  return `${loss.name}: ${parts.join('; ') || plural(breaks.length, 'break')}`
}

function describeUnreplicated({ unreplicated: count }: VolumeVerdicts): string[] {
  return count === 0
    ? []
    : [`${plural(count, 'volume loses its', 'volumes lose their')} only replica`]
}

/** Formats the missing amount of a resource with its unit. `resource` is its name in the API. */
export function formatShortage(resource: string, missing: number): string {
  if (resource === 'memory_bytes') return formatColumnAmount('memory', missing)
  if (resource === 'cpu_millis') return formatColumnAmount('cpu', missing)
  if (resource === 'hugepage_bytes') return formatColumnAmount('hugepages', missing)

  if (resource === 'storage_bytes') {
    // Storage is formatted in the same byte units as memory.
    return formatColumnAmount('memory', missing).replace('memory', 'space')
  }

  return formatColumnAmount(resource, missing)
}
