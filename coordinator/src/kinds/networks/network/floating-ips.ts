/**
 * Releases the floating IPs and static routes of a deleted VM, and refuses to remove an interface
 * that one forwards to.
 */
import type { FloatingAddress, FloatingIpStatus, VirtualMachine } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { checkFloatingIps, entryNetwork } from './dependents.ts'
import type { RouterRecord } from './records.ts'
import { reservedIpsOf } from './reserved-ips.ts'
import { checkStaticRoutes, removeRoutesThrough } from './static-routes.ts'

/** The routers of a VM's networks. */
export function routersOfVm(draft: Draft, { status }: VirtualMachine): readonly RouterRecord[] {
  const names = status.interfaces.map(({ network }) => draft.state.plugged.of(network).router)
  return [...new Set(names)].flatMap((name) => draft.get('router', name) ?? [])
}

/** FAILED_PRECONDITION if the draft's VM has lost an interface that a floating IP or route uses. */
export function requireFloatingIpInterfaces(draft: Draft, before: VirtualMachine): void {
  for (const router of routersOfVm(draft, before)) {
    checkFloatingIps(draft, router, before.meta.name)
    refuseRedirectedEntries(draft, router, before.meta.name)
    checkStaticRoutes(draft, router, before.meta.name)
  }
}

/** FAILED_PRECONDITION if a floating IP, or that of the VM `only`, would change its network. */
export function refuseRedirectedEntries(draft: Draft, after: RouterRecord, only?: string): void {
  const { state } = draft
  const before = state.table('router').get(after.meta.name)

  for (const { address, virtualMachine } of after.status.floatingAddresses) {
    if (only !== undefined && virtualMachine !== only) continue

    const isKept = before?.status.floatingAddresses.some(
      (one) => one.address === address && one.virtualMachine === virtualMachine,
    )
    if (!before || !isKept) continue

    const from = entryNetwork(before, state.virtualMachines.get(virtualMachine))
    const to = entryNetwork(after, draft.get('virtualMachine', virtualMachine))
    if (from && to && from !== to) {
      refuseOccupied(
        `floating IP ${address} would lead to VM "${virtualMachine}" in network "${to}" instead of "${from}"`,
        'remove the floating IP from the router first',
      )
    }
  }
}

/** Removes a VM's floating IPs from a router's own list. */
export function removeRouterEntries(draft: Draft, router: RouterRecord, vm: string): void {
  const { meta, spec, status } = router
  if (!spec.exit) return

  const isKept = ({ virtualMachine }: FloatingAddress): boolean => virtualMachine !== vm
  const exit = { ...spec.exit, floatingAddresses: spec.exit.floatingAddresses.filter(isKept) }
  draft.put('router', meta.name, {
    ...router,
    meta: { ...meta, generation: meta.generation + 1 },
    spec: { ...spec, exit },
    status: { ...status, floatingAddresses: status.floatingAddresses.filter(isKept) },
  })
}

/**
 * Takes the floating IPs and routes from a deleted VM, so that the next VM of its name is not
 * exposed. Reserved floating IPs stay with their owner.
 */
export function releaseFloatingIps(draft: Draft, vm: VirtualMachine): void {
  const { name } = vm.meta
  for (const router of routersOfVm(draft, vm)) {
    const released = router.status.floatingAddresses.filter((one) => one.virtualMachine === name)
    if (released.length === 0) continue

    removeRouterEntries(draft, router, name)
    const message = `${released.map(({ address }) => address).join(', ')}: VM ${name} was deleted`
    draft.event('Normal', 'FloatingIpReleased', `router/${router.meta.name}`, message)
  }

  for (const { meta } of routersOfVm(draft, vm)) removeRoutesThrough(draft, meta.name, vm)

  for (const { meta, spec, status } of reservedIpsOf(draft.state, name)) {
    draft.put('floatingIp', meta.name, {
      meta: { ...meta, generation: meta.generation + 1 },
      spec: { ...spec, virtualMachine: '' },
      status: unbound(status),
    })

    const message = `${status.address} is unassigned: VM ${name} was deleted`
    draft.event('Normal', 'FloatingIpUpdated', `floating-ip/${meta.name}`, message)
  }
}

/** The status of a floating IP that has left its VM. */
export function unbound({ internalNetwork: _, ...status }: FloatingIpStatus): FloatingIpStatus {
  return status
}
