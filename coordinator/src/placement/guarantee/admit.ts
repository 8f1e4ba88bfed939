/** Checks whether a placement would violate a failure-domain guarantee. */
import { copiesFor } from '../../state/index.ts'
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
 * Lists the reasons why a VM and its new volumes, if placed as in `choice`, would not survive the
 * loss of one failure domain of each of the node `labels`. The choice must not be applied to the
 * fleet yet. Only its own nodes are checked, so existing violations elsewhere do not count.
 *
 * The scheduler already protects against the loss of one node or one domain of `fleet.lossLabel`,
 * say a rack. This check is for domains that span several of those, say a power feed.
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

/**
 * Describes how a VM's placement would violate the guarantee to survive the loss of one failure
 * domain of `label`; null if it would not.
 */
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

  // With the VM added, both of its nodes must still fit all the VMs that fail over to them.
  const added = { amounts: request.amounts, node, failoverNode }
  return (
    describeFailoverOverload(fleet, added, node, label) ??
    describeFailoverOverload(fleet, added, failoverNode, label)
  )
}

function nodesOf({ poolNode }: Fleet, pools: readonly number[] = []): number[] {
  return pools.map((pool) => poolNode[pool]!)
}

/** The display name of a node's failure domain. The empty label stands for the node itself. */
function domainNameOf({ nodes }: Fleet, label: string, node: number): string {
  const { labels, name } = nodes[node]!
  return domainName(label, label === '' ? name : (labels[label] ?? ''))
}

/**
 * For a VM that the guarantee for `label` does not cover, describes how running it on `node` would
 * take capacity that other VMs need for failover; null if it would not.
 */
export function failoverReserveBreach(
  fleet: Fleet,
  { amounts }: Pick<VmRequest, 'amounts'>,
  { node }: Pick<PlacementChoice, 'node'>,
  label: string,
): string | null {
  const unprotectedVm = { amounts, node, failoverNode: -1 }
  return describeFailoverOverload(fleet, unprotectedVm, node, label)
}

/**
 * Checks that, once the VM `added` is placed, `checkedNode` can still take over its assigned VMs
 * after the loss of any one failure domain of `label`. Describes the first shortage, or returns
 * null. Only resources with a failover reserve are checked.
 */
function describeFailoverOverload(
  fleet: Fleet,
  added: Pick<VmRequest, 'amounts'> & Pick<PlacementChoice, 'node' | 'failoverNode'>,
  checkedNode: number,
  label: string,
): string | null {
  const domains = fleet.domainsOf(label)
  const assigned = [...fleet.vms.values(), added].filter((vm) => vm.failoverNode === checkedNode)

  for (const [column, { capacity, name, reserve, used }] of fleet.columns.entries()) {
    if (!reserve) continue

    const loadByDomain = failoverLoadByDomain(assigned, domains, column)

    let free = capacity[checkedNode]! - used[checkedNode]!
    if (added.node === checkedNode) free -= amountIn(added, column)

    for (const [domain, load] of loadByDomain) {
      if (load <= free) continue

      const nodeInDomain = domains.indexOf(domain)
      const lostDomain = domainNameOf(fleet, label, nodeInDomain)
      const has = formatColumnAmount(name, Math.max(0, free))
      const needs = formatColumnAmount(name, load)
      const nodeName = fleet.nodes[checkedNode]!.name
      return `${nodeName} has ${has}, but failover from ${lostDomain} needs ${needs}`
    }
  }

  return null
}

/**
 * Sums how much of a resource (`column`) the VMs use in each failure domain.
 * `domains` has the domain of each node.
 */
function failoverLoadByDomain(
  vms: readonly (Pick<VmRequest, 'amounts'> & Pick<PlacementChoice, 'node' | 'failoverNode'>)[],
  domains: Int32Array,
  column: number,
): Map<number, number> {
  const loadByDomain = new Map<number, number>()
  for (const vm of vms) {
    const domain = domains[vm.node]!
    loadByDomain.set(domain, (loadByDomain.get(domain) ?? 0) + amountIn(vm, column))
  }

  return loadByDomain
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
    if (lostReplicas < copiesFor(nodes.length)) continue

    const domain = domainNameOf(fleet, label, node)
    return `volume/${name} has ${lostReplicas} of its ${nodes.length} replicas in ${domain}`
  }

  return null
}
