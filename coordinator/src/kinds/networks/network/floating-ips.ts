/**
 * Releases the floating IPs of a deleted VM, and refuses to remove an interface that one forwards
 * to.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { checkFloatingIps } from './dependents.ts'
import type { RouterRecord } from './records.ts'

function routersOf(draft: Draft, { status }: VirtualMachine): readonly RouterRecord[] {
  const names = status.interfaces.map(({ network }) => draft.state.plugged.of(network).router)
  return [...new Set(names)].flatMap((name) => draft.get('router', name) ?? [])
}

/** FAILED_PRECONDITION if the VM in the draft has lost an interface that a floating IP needs. */
export function requireFloatingIpInterfaces(draft: Draft, before: VirtualMachine): void {
  for (const router of routersOf(draft, before)) checkFloatingIps(draft, router, before.meta.name)
}

/** Releases the floating IPs of a deleted VM, so that the next VM of its name is not exposed. */
export function releaseFloatingIps(draft: Draft, vm: VirtualMachine): void {
  const isKept = (one: { readonly virtualMachine: string }) => one.virtualMachine !== vm.meta.name
  for (const router of routersOf(draft, vm)) {
    const { meta, spec, status } = router
    const released = status.floatingAddresses.filter((one) => !isKept(one))
    if (!spec.exit || released.length === 0) continue
    const exit = { ...spec.exit, floatingAddresses: spec.exit.floatingAddresses.filter(isKept) }
    draft.put('router', meta.name, {
      ...router,
      meta: { ...meta, generation: meta.generation + 1 },
      spec: { ...spec, exit },
      status: { ...status, floatingAddresses: status.floatingAddresses.filter(isKept) },
    })
    const addresses = released.map(({ address }) => address).join(', ')
    const message = `${addresses}: VM ${vm.meta.name} was deleted`
    draft.event('Normal', 'FloatingIpReleased', `router/${meta.name}`, message)
  }
}
