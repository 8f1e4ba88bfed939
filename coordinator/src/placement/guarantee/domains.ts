/** Groups nodes and their workloads into the failure domains of a label. */
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'
import type { PlacedRules } from './rules.ts'

export interface Domain {
  /** The label's value, empty for nodes without it; the node's name if there is no label. */
  readonly value: string
  readonly nodes: readonly number[]
  readonly vms: readonly PlacedVm[]
  /** Those with a replica or a vote here. */
  readonly volumes: readonly PlacedVolume[]
}

/** The domains in order of their values, and the one of each node. */
export interface Domains {
  readonly label: string
  readonly list: readonly Domain[]
  /** Index into `list`, by node row. */
  readonly of: Int32Array
}

/** Finds the failure domains; nodes without the label are assumed to fail together. */
export function createDomains(fleet: Fleet, rules: PlacedRules, label: string): Domains {
  const values = fleet.nodes.map(({ labels, name }) =>
    label === '' ? name : (labels[label] ?? ''),
  )

  const sorted = [...new Set(values)].sort(compareNatural)
  const numbers = new Map(sorted.map((value, index) => [value, index]))
  const of = Int32Array.from(values, (value) => numbers.get(value)!)
  const list = sorted.map((value) => ({
    value,
    nodes: [] as number[],
    vms: [] as PlacedVm[],
    volumes: [] as PlacedVolume[],
  }))

  for (const [node, domain] of of.entries()) list[domain]!.nodes.push(node)
  for (const vm of fleet.vms.byName()) list[of[vm.node]!]!.vms.push(vm)

  const add = (volume: PlacedVolume, domain: number) => {
    const { volumes } = list[domain]!
    if (volumes.at(-1) !== volume) volumes.push(volume)
  }

  for (const volume of fleet.volumes.values()) {
    for (const pool of volume.pools) add(volume, of[fleet.poolNode[pool]!]!)
  }

  for (const [node, domain] of of.entries()) {
    for (const volume of tiebreakerVolumesOn(fleet, rules, node)) add(volume, domain)
  }

  return { label, list, of }
}

/** Volumes that a node votes on without their data. */
export function tiebreakerVolumesOn(
  fleet: Fleet,
  rules: PlacedRules,
  node: number,
): PlacedVolume[] {
  const found: PlacedVolume[] = []
  for (const name of rules.votesOn(node)) {
    const volume = fleet.volumes.get(name)
    if (volume && rules.votes(name).tiebreakers.includes(node)) found.push(volume)
  }

  return found
}

/** "n2" before "n10". */
export function compareNatural(a: string, b: string): number {
  const left = a.split(/(\d+)/)
  const right = b.split(/(\d+)/)
  for (let i = 0; i < left.length && i < right.length; i++) {
    if (left[i] === right[i]) continue

    const difference = i % 2 === 1 ? Number(left[i]) - Number(right[i]) : 0
    return difference || (left[i]! < right[i]! ? -1 : 1)
  }

  return left.length - right.length
}
