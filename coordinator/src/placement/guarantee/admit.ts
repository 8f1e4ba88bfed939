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
 * Lists how placing a covered VM would violate the guarantees to survive the loss of one domain of
 * each label. The choice must not be applied to the fleet yet. When asked for a failover node, the
 * chooser already covers the fleet's loss label and single nodes; labels that cut across those need
 * this check. Only the choice's own nodes are checked, so existing violations elsewhere do not
 * count.
 */
export function breachesOfChoice(
  fleet: Fleet,
  request: Pick<VmRequest, 'name' | 'amounts' | 'volumes'>,
  choice: Pick<PlacementChoice, 'node' | 'failoverNode' | 'pools'>,
  labels: readonly string[],
): GuaranteeBreach[] {
  return labels.flatMap((label) => {
    const vmReason = vmBreach(fleet, request, choice, label)
    const volumeReasons = request.volumes.flatMap(
      ({ name }, index) =>
        volumeBreach(fleet, name, nodesOf(fleet, choice.pools[index]), label) ?? [],
    )

    return [...(vmReason ? [vmReason] : []), ...volumeReasons].map((reason) => ({ label, reason }))
  })
}

function vmBreach(
  fleet: Fleet,
  request: Pick<VmRequest, 'amounts'>,
  { node, failoverNode }: Pick<PlacementChoice, 'node' | 'failoverNode'>,
  label: string,
): string | null {
  const lostDomain = domainNameOf(fleet, label, node)
  if (failoverNode < 0) return `no node reserves failover capacity for the loss of ${lostDomain}`

  const domains = fleet.domainsOf(label)
  if (domains[node] === domains[failoverNode]) {
    const { name } = fleet.nodes[failoverNode]!
    return `its failover node ${name} would be lost together with ${lostDomain}`
  }

  const added = { amounts: request.amounts, node, failoverNode }
  return (
    describeFailoverOverload(fleet, added, node, label) ??
    describeFailoverOverload(fleet, added, failoverNode, label)
  )
}

function nodesOf({ poolNode }: Fleet, pools: readonly number[] = []): number[] {
  return pools.map((pool) => poolNode[pool]!)
}

function domainNameOf({ nodes }: Fleet, label: string, row: number): string {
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
  return describeFailoverOverload(fleet, { amounts, node, failoverNode: -1 }, node, label)
}

/** Describes any domain's failover load that would exceed a node's capacity once a VM is added. */
function describeFailoverOverload(
  fleet: Fleet,
  added: Pick<VmRequest, 'amounts'> & Pick<PlacementChoice, 'node' | 'failoverNode'>,
  row: number,
  label: string,
): string | null {
  const domains = fleet.domainsOf(label)
  for (const [column, { capacity, name, reserve, used }] of fleet.columns.entries()) {
    if (!reserve) continue

    const loadByDomain = new Map<number, number>()
    let free = capacity[row]! - used[row]!

    const addFailoverLoad = (vm: typeof added) => {
      if (vm.failoverNode !== row) return

      const domain = domains[vm.node]!
      loadByDomain.set(domain, (loadByDomain.get(domain) ?? 0) + amountIn(vm, column))
    }

    for (const vm of fleet.vms.values()) addFailoverLoad(vm)
    addFailoverLoad(added)
    if (added.node === row) free -= amountIn(added, column)

    for (const [domain, amount] of loadByDomain) {
      if (amount <= free) continue

      const lostDomain = domainNameOf(fleet, label, domains.indexOf(domain))
      const has = formatColumnAmount(name, Math.max(0, free))
      const needs = formatColumnAmount(name, amount)
      return `${fleet.nodes[row]!.name} has ${has}, but failover from ${lostDomain} needs ${needs}`
    }
  }

  return null
}

function amountIn({ amounts }: Pick<VmRequest, 'amounts'>, targetColumn: number): number {
  let sum = 0
  for (const { amount, column } of amounts) {
    if (column === targetColumn) sum += amount
  }

  return sum
}

/**
 * Describes the violation if one domain holds more than half of the replicas on these node rows;
 * otherwise null. No guarantee covers a volume with a single replica.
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
    const lostReplicas = nodes.filter((other) => domains[other] === domains[node]).length
    // The tiebreaker, which is placed elsewhere, decides a tie.
    if (!isMajority(lostReplicas, nodes.length)) continue

    const domain = domainNameOf(fleet, label, node)
    return `volume/${name} has ${lostReplicas} of its ${nodes.length} replicas in ${domain}`
  }

  return null
}
