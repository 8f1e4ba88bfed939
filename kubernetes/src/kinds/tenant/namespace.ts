/** Builds a tenant's Namespace, whose labels identify its owner. */
import { tenantNameOf } from '../../cluster/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { INHERITED_SERVICES, type ResolvedTenant } from './hierarchy.ts'
import { GUARDED_MARKER } from './policies.ts'

/** Every namespace within a tenant has it: its own, and those of all tenants below it. */
export function tenantLabel(namespace: string): string {
  return `tenant.cozystack.io/${namespace}`
}

export function namespaceLabels(seat: ResolvedTenant): Readonly<Record<string, string>> {
  const { ancestors, host, namespace, schedulingClass, services } = seat
  const of = (name: string, value: string | undefined) =>
    value ? { [`namespace.cozystack.io/${name}`]: value } : {}

  return {
    ...MANAGED_BY_LABEL,
    ...Object.fromEntries([...ancestors, namespace].map((one) => [tenantLabel(one), ''])),
    ...Object.assign({}, ...INHERITED_SERVICES.map((name) => of(name, services[name]))),
    // A label holds no more.
    ...(host.length <= 63 && of('host', host)),
    ...(schedulingClass && { 'scheduler.cozystack.io/scheduling-class': schedulingClass }),
    // Without a limit, the quota would reject a VM's pod.
    'alpha.kubevirt.io/auto-memory-limits-ratio': '1.0',
  }
}

/** The namespace of a tenant. */
export function namespaceObject(seat: ResolvedTenant) {
  const { namespace } = seat
  const labels = { ...namespaceLabels(seat), [GUARDED_MARKER]: tenantNameOf(namespace) }
  return { metadata: { name: namespace, labels } }
}
