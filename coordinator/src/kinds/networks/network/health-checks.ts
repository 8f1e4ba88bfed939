/**
 * Allocates source addresses for load balancer health checks, and records the failed backends that
 * nodes report.
 */

import { sameData } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { AssignmentRecord } from '../../common/assignment.ts'
import { ownValue } from '../../common/own-value.ts'
import { chooseAddress } from './port-allocation.ts'
import type { RouterRecord } from './records.ts'

/**
 * Gives a router a health check address in each subnet of its networks that lacks one. `reserved`
 * is an address that the same decision has assigned.
 */
export function allocateHealthCheckAddresses(draft: Draft, name: string, reserved = ''): void {
  const router = draft.get('router', name)!
  const probes = Object.fromEntries(
    router.spec.networks.map((network) => [
      network,
      takeAddresses(draft, network, ownValue(router.probes, network) ?? [], reserved),
    ]),
  )

  draft.put('router', name, { ...router, probes })
}

function takeAddresses(
  draft: Draft,
  name: string,
  held: readonly string[],
  reserved: string,
): readonly string[] {
  return draft.get('network', name)!.spec.subnets.map((subnet) => {
    const kept = held.find((one) => one.includes(':') === subnet.cidr.includes(':'))
    if (kept !== undefined) return kept

    const network = draft.get('network', name)!
    const taken = new Set(draft.state.plugged.of(name).addresses).add(reserved)
    const address = chooseAddress(network, subnet, taken)
    const addresses = { ...network.last.addresses, [subnet.cidr]: address }
    draft.put('network', name, { ...network, last: { ...network.last, addresses } })
    return address
  })
}

/** Records which of a node's own backends fail their health checks. */
export function recordFailedBackends(
  draft: Draft,
  { name, node }: AssignmentRecord,
  silent: readonly string[] = [],
): void {
  const router = draft.get('router', name)
  if (!router) return

  const before = ownValue(router.silent, node) ?? []
  if (sameData(before, silent)) return

  const { [node]: _, ...others } = router.silent ?? {}
  const next = silent.length > 0 ? { ...others, [node]: silent } : others
  draft.put('router', name, { ...router, silent: next })

  const subject = `router/${name}`

  // One event for all: a load balancer can lose more backends at once than a transaction holds.
  const [was, is] = [new Set(before), new Set(silent)]
  const failed = silent.filter((end) => !was.has(end)).join(', ')
  const recovered = before.filter((end) => !is.has(end)).join(', ')
  if (failed) draft.event('Warning', 'NoAnswer', subject, `${failed} on ${node}`)
  if (recovered) draft.event('Normal', 'AnswersAgain', subject, `${recovered} on ${node}`)
}

/** The backend endpoints that nodes other than `except` report as failed. */
export function failedBackends({ silent = {} }: RouterRecord, except = ''): ReadonlySet<string> {
  return new Set(Object.entries(silent).flatMap(([node, ends]) => (node === except ? [] : ends)))
}
