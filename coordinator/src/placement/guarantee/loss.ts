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

/** Nodes that are lost together, with what stands on them. */
export interface NodeSetLoss {
  /** Such as "rack=a". */
  readonly name: string
  readonly nodes: readonly number[]
  readonly vms: readonly PlacedVm[]
  /** Volumes with a replica or tiebreaker on one of the nodes. */
  readonly volumes: readonly PlacedVolume[]
}

/** Whether a loss is survived. */
export interface LossVerdict {
  readonly holds: boolean
  /** Whether no way of placing survives it; if it does not hold otherwise, none was found. */
  readonly impossible: boolean
  /** One sentence with numbers. */
  readonly summary: string
  /** What stops for good, the worst first. */
  readonly breaks: readonly Impact[]
  readonly shortages: readonly Shortage[]
  /** Where each VM would restart, by name. */
  readonly restarts: ReadonlyMap<string, number>
}

/**
 * Judges a loss. Only the losses of volumes with more than one replica count, and only what the
 * nodes that are gone already have not stopped before. `lost` is the mask of all of them.
 */
export function evaluateLoss(
  fleet: Fleet,
  rules: PlacedRules,
  loss: NodeSetLoss,
  lost: Uint8Array = lostNodeMask(fleet, rules, loss.nodes),
): LossVerdict {
  const volumes = judgeVolumes(fleet, rules, loss, lost)
  const vms = sortVms(fleet, rules, loss, lost)
  const found = findFailoverCapacity(fleet, vms.homeless, lost)
  const stopped = found.refit.left.map(
    (one): Impact => ({
      subject: `vm/${one.vm.name}`,
      kind: 'Stops',
      reason: whyCannotRestart(fleet, rules, one, lost),
    }),
  )

  const breaks = [...volumes.breaks, ...vms.cutOff, ...stopped]
  const shortages = found.room ? computeShortages(fleet, found.room, found.refit.left, '') : []
  const told = { fleet, loss, volumes, vms, found, breaks, shortages }
  return {
    holds: breaks.length === 0,
    impossible: found.proof !== null || volumes.breaks.length > 0,
    summary: breaks.length === 0 ? proofText(told) : breakText(told),
    breaks,
    shortages,
    restarts: found.refit.nodes,
  }
}

/** A mask of these nodes and those that are gone. */
export function lostNodeMask(
  { nodeCount }: Fleet,
  { gone }: PlacedRules,
  nodes: readonly number[],
): Uint8Array {
  const lost = new Uint8Array(nodeCount)
  if (gone) lost.set(gone)

  for (const node of nodes) lost[node] = 1
  return lost
}

interface VolumeVerdicts {
  readonly breaks: readonly Impact[]
  /** Volumes that go on with fewer replicas. */
  readonly reduced: number
}

function judgeVolumes(
  fleet: Fleet,
  rules: PlacedRules,
  { volumes }: NodeSetLoss,
  lost: Uint8Array,
): VolumeVerdicts {
  const breaks: Impact[] = []
  let reduced = 0
  for (const volume of volumes) {
    if (volume.pools.length < 2) continue

    const rule = rules.votes(volume.name)
    if (rules.gone && !evaluateVolumeSurvival(fleet, volume, rule, rules.gone).usable) continue

    const survival = evaluateVolumeSurvival(fleet, volume, rule, lost)
    if (survival.usable) {
      reduced += Number(survival.replicas < volume.pools.length)
    } else {
      breaks.push({
        subject: `volume/${volume.name}`,
        kind: 'Unavailable',
        reason: describeVolumeLoss(volume, survival),
      })
    }
  }

  return { breaks, reduced }
}

/** What is left of a volume that cannot be used. */
export function describeVolumeLoss({ pools }: PlacedVolume, survival: VolumeSurvival): string {
  const { allVotes, replicas, upToDate, votes } = survival
  if (replicas === 0) {
    return pools.length === 1 ? 'its only replica is lost' : `all ${pools.length} replicas are lost`
  }

  if (upToDate === 0) {
    return `none of its ${pools.length} replicas would be both available and up to date`
  }

  return `${votes} of ${allVotes} votes are left, so quorum is lost`
}

interface Vms {
  readonly homeless: readonly DisplacedVm[]
  /** VMs that need a replicated volume that is also lost. */
  readonly cutOff: readonly Impact[]
  /** How many nothing is promised to: no guarantee covers them or their only replica is lost. */
  readonly uncovered: number
}

function sortVms(fleet: Fleet, rules: PlacedRules, { vms }: NodeSetLoss, lost: Uint8Array): Vms {
  const columns = countedColumns(fleet)
  const homeless: DisplacedVm[] = []
  const cutOff: Impact[] = []
  let uncovered = 0
  for (const vm of vms) {
    if (rules.gone?.[vm.node] === 1) continue

    const rule = rules.vm(vm.name)
    const volumes = vm.volumes.flatMap((name) => fleet.volumes.get(name) ?? [])
    const gone = volumes.filter(
      (volume) => !evaluateVolumeSurvival(fleet, volume, rules.votes(volume.name), lost).usable,
    )

    const free = rule.failoverMode === 'None' || vm.pinned
    if (free || gone.some(({ pools }) => pools.length < 2)) {
      uncovered++
    } else if (gone.length > 0) {
      cutOff.push({
        subject: `vm/${vm.name}`,
        kind: 'Stops',
        reason: `it needs volume/${gone[0]!.name}, which cannot be used`,
      })
    } else {
      homeless.push({
        vm,
        needs: vmResourceNeeds(vm, columns),
        near: survivingDataNodes(fleet, rules, vm, lost),
        mask: rule.nodes,
        priority: rule.priority,
      })
    }
  }

  return { homeless, cutOff, uncovered }
}

/** The nodes left with the data of all its volumes, if it has to be there; else undefined. */
export function survivingDataNodes(
  fleet: Fleet,
  rules: PlacedRules,
  { name, volumes }: PlacedVm,
  lost: Uint8Array,
): number[] | undefined {
  if (rules.vm(name).locality !== 'Required') return undefined

  const known = volumes.flatMap((volume) => fleet.volumes.get(volume) ?? [])
  if (known.length === 0) return undefined

  const [first, ...others] = known.map((volume) =>
    nodesWithData(fleet, volume, rules.votes(volume.name), lost),
  )

  return first!.filter((node) => others.every((rows) => rows.includes(node)))
}

interface Told {
  readonly fleet: Fleet
  readonly loss: NodeSetLoss
  readonly volumes: VolumeVerdicts
  readonly vms: Vms
  readonly found: FailoverPlacement
  readonly breaks: readonly Impact[]
  readonly shortages: readonly Shortage[]
}

function proofText({ fleet, found, loss, vms, volumes }: Told): string {
  const parts: string[] = []
  const { size } = found.refit.nodes
  if (size > 0) {
    parts.push(
      `${size === 1 ? '1 VM starts' : `all ${size} VMs start`} again, ${tightest(fleet, found)}`,
    )
  }

  if (volumes.reduced > 0) {
    parts.push(`${plural(volumes.reduced, 'volume')} keep data and quorum with fewer replicas`)
  }

  if (vms.uncovered > 0) parts.push(`${plural(vms.uncovered, 'VM')} without a guarantee stop`)
  return `${loss.name}: ${parts.length === 0 ? 'no VM or volume is affected' : parts.join('; ')}`
}

/** Of the nodes that receive VMs, the one with the smallest free share. */
function tightest(fleet: Fleet, { free, refit: { nodes } }: FailoverPlacement): string {
  const columns = countedColumns(fleet)
  let best = { node: -1, index: 0, share: Infinity }
  for (const node of new Set(nodes.values())) {
    for (const [index, column] of columns.entries()) {
      const capacity = fleet.columns[column]!.capacity[node]!
      const share = capacity > 0 ? free(node, index) / capacity : Infinity
      if (share < best.share) best = { node, index, share }
    }
  }

  if (best.node < 0) return 'with capacity to spare'

  const { name } = fleet.columns[columns[best.index]!]!
  const spare = formatColumnAmount(name, Math.max(0, free(best.node, best.index)))
  return `the fullest node ${fleet.nodes[best.node]!.name} with ${spare} to spare`
}

function breakText({ breaks, found, loss, vms, shortages, volumes }: Told): string {
  const parts: string[] = []
  const { left } = found.refit
  if (left.length > 0) {
    const all = vms.homeless.length
    const short = shortages.map(({ missing, resource }) => formatShortage(resource, missing))
    const lack = short.length > 0 ? `: ${short.join(' and ')} short` : ''
    const proof = found.proof ? `proven, ${found.proof}` : 'not proven, but no placement was found'
    const find = all === 1 ? 'finds' : 'find'
    const what = short.length > 0 ? 'room' : 'node'
    parts.push(`${left.length} of ${plural(all, 'VM')} ${find} no ${what}${lack} (${proof})`)
  }

  if (vms.cutOff.length > 0) parts.push(`${plural(vms.cutOff.length, 'VM')} lose their volumes`)

  if (volumes.breaks.length > 0) {
    parts.push(`${plural(volumes.breaks.length, 'replicated volume')} cannot be used`)
  }

  return `${loss.name}: ${parts.join('; ') || plural(breaks.length, 'break')}`
}

/** A shortage with its unit. */
export function formatShortage(resource: string, missing: number): string {
  if (resource === 'memory_bytes') return formatColumnAmount('memory', missing)
  if (resource === 'cpu_millis') return formatColumnAmount('cpu', missing)
  if (resource === 'hugepage_bytes') return formatColumnAmount('hugepages', missing)

  if (resource === 'storage_bytes') {
    return `${formatColumnAmount('memory', missing).replace('memory', 'space')}`
  }

  return formatColumnAmount(resource, missing)
}
