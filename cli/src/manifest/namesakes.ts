/**
 * Qualifies resource names with their tenant when the manifests of one run use the same name in
 * different tenants.
 */
import { qualifiedName } from '@keelson/shared/model'
import type { Session } from '../verb/index.ts'
import { getResource } from './locate.ts'
import { providedResources } from './order.ts'
import { localSubject, type Plan } from './plan.ts'

/** The plans, with tenants in the names that could mean another resource during the run. */
export async function withExactNames(session: Session, plans: readonly Plan[]): Promise<Plan[]> {
  const owners = new Map<string, Set<string>>()
  for (const plan of plans) {
    for (const subject of providedResources(plan)) {
      owners.set(subject, (owners.get(subject) ?? new Set<string>()).add(plan.tenant))
    }
  }

  /** Requests name the source of a snapshot or restore outside the spec, so for the caller. */
  async function sourceOf({ action, definition, spec, tenant }: Plan): Promise<object> {
    if (action !== 'create') return {}

    if (definition.resource === 'Snapshot' && spec.volume) {
      return { volume: qualifiedName(tenant, String(spec.volume)) }
    }

    if (definition.resource === 'VmSnapshot' && spec.virtualMachine) {
      return { virtualMachine: qualifiedName(tenant, String(spec.virtualMachine)) }
    }

    if (!spec.sourceSnapshot) return {}

    const sourceSnapshot = qualifiedName(tenant, String(spec.sourceSnapshot))
    const isOwn =
      owners.get(`snapshot/${spec.sourceSnapshot}`)?.has(tenant) ||
      (await getResource(session, { resource: 'Snapshot' }, sourceSnapshot))

    return isOwn ? { sourceSnapshot } : {}
  }

  async function withExactName(plan: Plan): Promise<Plan> {
    const { definition, manifest, spec, subject, tenant } = plan
    if (!definition.isTenantOwned || tenant === '') return plan

    const hasNamesake = owners.get(localSubject(subject))!.size > 1
    return {
      ...plan,
      subject: hasNamesake
        ? `${definition.kind.singular}/${qualifiedName(tenant, manifest.name)}`
        : subject,
      spec: { ...spec, ...(await sourceOf(plan)) },
    }
  }

  const exact: Plan[] = []
  for (const plan of plans) exact.push(await withExactName(plan))
  return exact
}
