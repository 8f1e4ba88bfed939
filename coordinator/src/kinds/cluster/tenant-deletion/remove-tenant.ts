/** Deletes a tenant together with the references to it, which a namesake would inherit. */
import {
  type AffinityRule,
  type ObjectMeta,
  type PlacementRules,
  sameData,
  scopeOf,
} from '@keelson/shared/model'
import {
  createDraft,
  type Draft,
  MAXIMUM_WRITES,
  OIDC_PROVIDER,
  oidcProviderOf,
  policyId,
  type StateView,
  type Write,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { isUnconstrained } from '../../common/rules.ts'
import { decideDeleteTenant, findTenant } from '../tenant/tenant.ts'
import { formatIsoDay, usageId } from '../tenant/usage.ts'

/** Leaves space in the transaction for the tenant's own records and events. */
const MAX_REFERENCES = MAXIMUM_WRITES - 10

/** Deletes a tenant if `owned` is empty. An event lists the references that were removed. */
export function decideRemoveTenant(
  state: StateView,
  command: CommandOf<'DeleteTenant'>,
  owned: readonly string[],
): Decision {
  const { force, name, stamp } = command
  const draft = createDraft(state, stamp)
  includeDecision(draft, () => decideDeleteTenant(state, command, owned))
  recordDeletion(draft, name)

  const references = [groupMappings, policy, schedules, peerings, affinities].flatMap((find) =>
    find(state, name),
  )

  const subjects = references.map(({ id, kind }) => `${kind}/${id}`)
  if (references.length > MAX_REFERENCES && !force) {
    refuseOccupied(
      `${references.length} objects refer to tenant "${name}", and a deletion can update ${MAX_REFERENCES}`,
      `remove some references first, such as that of ${subjects.at(-1)}`,
      'or use --force, and do not reuse the name',
    )
  }

  if (references.length > 0) {
    const message = `removed tenant ${name} from ${subjects.slice(0, MAX_REFERENCES).join(', ')}`
    draft.event('Normal', 'TenantReferencesRemoved', 'cluster/info', message)
  }

  // A token that does not fit is refused anyway, because it is older than any namesake.
  const removals = [...references, ...tokens(state, name)].slice(0, MAX_REFERENCES)
  const { outcome, writes } = draft.decision({ name })
  return { outcome, writes: [...writes, ...removals] }
}

function recordDeletion(draft: Draft, tenant: string): void {
  const deletedAt = draft.stamp.now
  const day = formatIsoDay(deletedAt)
  const lastDayUsage = draft.get('tenantUsage', usageId(tenant, day))?.days[day] ?? {}
  const { uid } = findTenant(draft.state, tenant).meta
  draft.put('deletedTenant', tenant, { uid, deletedAt, lastDayUsage })
}

/** The epoch stays, so other users remain signed in. */
function groupMappings(state: StateView, tenant: string): Write[] {
  const provider = oidcProviderOf(state)
  if (!provider?.settings.groups.some((one) => one.tenant === tenant)) return []

  const groups = provider.settings.groups.filter((one) => one.tenant !== tenant)
  const value = { ...provider, settings: { ...provider.settings, groups } }
  return [{ kind: 'oidcProvider', id: OIDC_PROVIDER, value }]
}

function policy(state: StateView, tenant: string): Write[] {
  const id = policyId('Tenant', tenant)
  return state.policies.has(id) ? [{ kind: 'policy', id, value: undefined }] : []
}

/** An empty list would select all tenants, so a schedule goes with its last one. */
function schedules(state: StateView, tenant: string): Write[] {
  return [...state.table('schedule').entries()].flatMap(([id, schedule]): Write | [] => {
    if (!schedule.spec.sourceTenants.includes(tenant)) return []

    const sourceTenants = schedule.spec.sourceTenants.filter((one) => one !== tenant)
    const changed = withSpec(schedule, { ...schedule.spec, sourceTenants })
    const value = { ...changed, specRevision: state.revision }
    return { kind: 'schedule', id, value: sourceTenants.length > 0 ? value : undefined }
  })
}

/** Withdraws the consent of other routers to peer with the tenant's. */
function peerings(state: StateView, tenant: string): Write[] {
  return [...state.table('router').entries()].flatMap(([id, router]): Write | [] => {
    const { deletedPeers: deleted = [], status } = router
    const { peers: named = [], ...spec } = router.spec
    const wasOwned = (peer: string): boolean =>
      deleted.some((one) => one.name === peer && one.tenant === tenant) &&
      !status.connectedPeers?.includes(peer)

    const peers = named.filter((peer) => scopeOf(peer) !== tenant && !wasOwned(peer))
    if (peers.length === named.length) return []

    const changed = withSpec(router, peers.length > 0 ? { ...spec, peers } : spec)
    const deletedPeers = deleted.filter((one) => one.tenant !== tenant)
    return { kind: 'router', id, value: { ...changed, deletedPeers } }
  })
}

/** Rules that name the tenant, or one of its VMs or volumes. */
function affinities(state: StateView, tenant: string): Write[] {
  const writes: Write[] = []
  for (const [id, vm] of state.virtualMachines.entries()) {
    const rules = withoutTenant(vm.spec.rules, tenant)
    if (rules) {
      writes.push({ kind: 'virtualMachine', id, value: withSpec(vm, { ...vm.spec, rules }) })
    }
  }

  for (const [id, volume] of state.volumes.entries()) {
    const { rules: before, ...spec } = volume.spec
    const rules = before && withoutTenant(before, tenant)
    if (!rules) continue

    const value = withSpec(volume, isUnconstrained(rules) ? spec : { ...spec, rules })
    writes.push({ kind: 'volume', id, value })
  }

  return writes
}

/** Undefined if the rules do not name the tenant. */
function withoutTenant(rules: PlacementRules, tenant: string): PlacementRules | undefined {
  const kept = rules.affinities.flatMap((rule): AffinityRule | [] => {
    const names = rule.names.filter(
      (one) => (rule.target === 'Tenant' ? one : scopeOf(one)) !== tenant,
    )

    return names.length === 0 && rule.names.length > 0 ? [] : { ...rule, names }
  })

  return sameData(kept, rules.affinities) ? undefined : { ...rules, affinities: kept }
}

function tokens(state: StateView, tenant: string): Write[] {
  return [...state.userTokens.values()]
    .filter((token) => token.tenant === tenant)
    .map(({ id }) => ({ kind: 'userToken', id, value: undefined }))
}

function withSpec<T extends { readonly meta: ObjectMeta; readonly spec: object }>(
  record: T,
  spec: T['spec'],
): T {
  return { ...record, meta: { ...record.meta, generation: record.meta.generation + 1 }, spec }
}
