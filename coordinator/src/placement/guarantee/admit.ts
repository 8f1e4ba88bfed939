/** Checks whether a placement would violate a failure-domain guarantee. */
import { isMajority } from '../../state/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import { domainName, formatColumnAmount } from './format.ts'

/** A violation that a choice would cause. */
export interface GuaranteeBreach {
  /** Label of the guarantee that would no longer hold; empty for single nodes. */
  readonly label: string
  /** Why, with numbers. */
  readonly reason: string
}

/**
 * What a choice for a covered VM would break, under guarantees about the loss of one domain of each
 * of these labels; empty if nothing. The choice must not be in the fleet yet. A chooser that was
 * asked for a standby never breaks the fleet's own label, nor single nodes; other labels cut across
 * it and are counted here. It breaks nothing that is broken already, either: only the choice's own
 * nodes are looked at.
 */
export function breachesOfChoice(
  fleet: Fleet,
  request: Pick<VmRequest, 'name' | 'amounts' | 'volumes'>,
  choice: Pick<PlacementChoice, 'node' | 'failoverNode' | 'pools'>,
  labels: readonly string[],
): GuaranteeBreach[] {
  return labels.flatMap((label) => {
    const vm = vmBreach(fleet, request, choice, label)
    const volumes = request.volumes.flatMap(
      ({ name }, index) =>
        volumeBreach(fleet, name, nodesOf(fleet, choice.pools[index]), label) ?? [],
    )

    return [...(vm ? [vm] : []), ...volumes].map((reason) => ({ label, reason }))
  })
}

function vmBreach(
  fleet: Fleet,
  request: Pick<VmRequest, 'amounts'>,
  { node, failoverNode }: Pick<PlacementChoice, 'node' | 'failoverNode'>,
  label: string,
): string | null {
  const lost = nameOf(fleet, label, node)
  if (failoverNode < 0) return `no node reserves failover capacity for the loss of ${lost}`

  const domains = fleet.domainsOf(label)
  if (domains[node] === domains[failoverNode]) {
    return `its failover node ${fleet.nodes[failoverNode]!.name} would be lost together with ${lost}`
  }

  const added = { amounts: request.amounts, node, failoverNode }
  return overfull(fleet, added, node, label) ?? overfull(fleet, added, failoverNode, label)
}

function nodesOf({ poolNode }: Fleet, pools: readonly number[] = []): number[] {
  return pools.map((pool) => poolNode[pool]!)
}

function nameOf({ nodes }: Fleet, label: string, row: number): string {
  const { labels, name } = nodes[row]!
  return domainName(label, label === '' ? name : (labels[label] ?? ''))
}

/** How an uncovered VM would take capacity that is reserved for failover; null if it would not. */
export function failoverReserveBreach(
  fleet: Fleet,
  { amounts }: Pick<VmRequest, 'amounts'>,
  { node }: Pick<PlacementChoice, 'node'>,
  label: string,
): string | null {
  return overfull(fleet, { amounts, node, failoverNode: -1 }, node, label)
}

/** Describes any domain's failover load that would exceed a node's capacity once a VM is added. */
function overfull(
  fleet: Fleet,
  added: Pick<VmRequest, 'amounts'> & Pick<PlacementChoice, 'node' | 'failoverNode'>,
  row: number,
  label: string,
): string | null {
  const domains = fleet.domainsOf(label)
  for (const [column, { capacity, name, reserve, used }] of fleet.columns.entries()) {
    if (!reserve) continue

    const inbound = new Map<number, number>()
    let free = capacity[row]! - used[row]!

    const count = (vm: typeof added) => {
      if (vm.failoverNode !== row) return

      const domain = domains[vm.node]!
      inbound.set(domain, (inbound.get(domain) ?? 0) + amountIn(vm, column))
    }

    for (const vm of fleet.vms.values()) count(vm)
    count(added)
    if (added.node === row) free -= amountIn(added, column)

    for (const [domain, amount] of inbound) {
      if (amount <= free) continue

      const lost = nameOf(fleet, label, domains.indexOf(domain))
      const has = formatColumnAmount(name, Math.max(0, free))
      const needs = formatColumnAmount(name, amount)
      return `${fleet.nodes[row]!.name} has ${has}, but failover from ${lost} needs ${needs}`
    }
  }

  return null
}

function amountIn({ amounts }: Pick<VmRequest, 'amounts'>, wanted: number): number {
  let sum = 0
  for (const { amount, column } of amounts) {
    if (column === wanted) sum += amount
  }

  return sum
}

/**
 * Whether one domain takes the data of a volume with replicas on these node rows, or more than half
 * of them; one replica is promised nothing.
 */
export function volumeBreach(
  fleet: Fleet,
  name: string,
  nodes: readonly number[],
  label: string,
): string | null {
  if (nodes.length < 2) return null

  const domains = fleet.domainsOf(label)
  for (const node of nodes) {
    const lost = nodes.filter((other) => domains[other] === domains[node]).length
    // The tiebreaker, which is placed elsewhere, decides a tie.
    if (!isMajority(lost, nodes.length)) continue
    return `volume/${name} has ${lost} of its ${nodes.length} replicas in ${nameOf(fleet, label, node)}`
  }

  return null
}
