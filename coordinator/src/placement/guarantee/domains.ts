/** Groups nodes and their workloads into the failure domains of a label. */
import type { Fleet, PlacedVm, PlacedVolume } from '../fleet/index.ts'

export interface Domain {
  /** The label's value, empty for nodes without it; the node's name if there is no label. */
  readonly value: string
  readonly nodes: readonly number[]
  readonly vms: readonly PlacedVm[]
  /** The volumes with a replica in this domain. */
  readonly volumes: readonly PlacedVolume[]
}

/** The domains of a label, sorted by value, and the domain of each node. */
export interface Domains {
  readonly label: string
  readonly list: readonly Domain[]
  /** Index into `list`, by node row. */
  readonly of: Int32Array
}

/**
 * Groups the nodes into failure domains by the value of a label, and lists each domain's VMs and
 * the volumes with a replica there. The empty label makes every node its own domain.
 * Nodes without the label are assumed to fail together.
 */
export function createDomains(fleet: Fleet, label: string): Domains {
  const valueByNode = fleet.nodes.map(({ labels, name }) =>
    label === '' ? name : (labels[label] ?? ''),
  )

  const sortedValues = [...new Set(valueByNode)].sort(compareNatural)
  const domainByValue = new Map(sortedValues.map((value, domain) => [value, domain]))
  const domainByNode = Int32Array.from(valueByNode, (value) => domainByValue.get(value)!)
  const list = sortedValues.map((value) => ({
    value,
    nodes: [] as number[],
    vms: [] as PlacedVm[],
    volumes: [] as PlacedVolume[],
  }))

  for (const [node, domain] of domainByNode.entries()) list[domain]!.nodes.push(node)
  for (const vm of fleet.vms.byName()) list[domainByNode[vm.node]!]!.vms.push(vm)

  const addVolume = (volume: PlacedVolume, domain: number) => {
    const { volumes } = list[domain]!

    // Consecutive replicas of one volume in the same domain add it only once.
    if (volumes.at(-1) !== volume) volumes.push(volume)
  }

  for (const volume of fleet.volumes.values()) {
    for (const pool of volume.pools) addVolume(volume, domainByNode[fleet.poolNode[pool]!]!)
  }

  return { label, list, of: domainByNode }
}

/** Compares in natural order: "n2" sorts before "n10". */
export function compareNatural(a: string, b: string): number {
  const left = a.split(/(\d+)/)
  const right = b.split(/(\d+)/)
  for (let i = 0; i < left.length && i < right.length; i++) {
    if (left[i] === right[i]) continue

    // Splitting on a capture group puts the runs of digits at the odd indexes.
    const isNumber = i % 2 === 1
    const numericOrder = isNumber ? Number(left[i]) - Number(right[i]) : 0
    return numericOrder || (left[i]! < right[i]! ? -1 : 1)
  }

  return left.length - right.length
}
