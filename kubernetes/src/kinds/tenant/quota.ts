/**
 * Maintains the ResourceQuota of a tenant's namespace. Its amounts are deducted from the tenant's
 * Keelson quota before the limits are raised, and returned after they are lowered. Only objects
 * that Kubernetes admits while it recounts the ResourceQuota can exceed the quota.
 */

import type { TenantResources } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { type KubeObject, NAMESPACES, type ObjectKind, PODS } from '../../api-server/index.ts'
import { namespaceOf, tenantNameOf } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { CLAIMS } from '../persistent-volume/index.ts'
import { watchPods } from '../pod/index.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'
import {
  type Allowance,
  type Allowances,
  adjustAmounts,
  sumAmounts,
  watchAllowances,
} from './allowance.ts'
import {
  type Amounts,
  areHardLimitsEqual,
  maxAmounts,
  parseResourceQuota,
  toHardLimits,
} from './amounts.ts'
import { type StorageClaim, sumClaimedStorage } from './claims.ts'
import { type CountedPod, sumPodUsage } from './pods.ts'

const QUOTAS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'ResourceQuota',
  plural: 'resourcequotas',
  namespaced: true,
}

const RANGES: ObjectKind = {
  apiVersion: 'v1',
  kind: 'LimitRange',
  plural: 'limitranges',
  namespaced: true,
}

const NAME = 'tenant-quota'
/** Annotation with the part of `spec.hard` that is an allowance for VMs, as JSON. */
const ALLOWANCE = 'keelson.io/vm-allowance'
/** Changes that trigger no event are noticed within this time. */
const PERIOD_MS = 30_000
/** The same for a tenant without a quota; a new quota would show in its record. */
const UNBOUNDED_MS = 600_000

interface Quota extends KubeObject {
  readonly spec?: { readonly hard?: Amounts }
  readonly status?: { readonly hard?: Amounts; readonly used?: Amounts }
}

/** Grants a namespace its share of the tenant's quota, and reports its usage to the coordinator. */
export type GrantQuota = (namespace: string) => Promise<void>

/**
 * Grants for one namespace are serialized: a response applied late would allow quota that has since
 * been granted elsewhere.
 */
export function createQuotaGranter(
  world: Pick<ControllerContext, 'api' | 'cluster'>,
  allowanceOf: Allowances['of'] = watchAllowances(world.cluster).of,
): GrantQuota {
  const latest = new Map<string, Promise<void>>()

  return async (namespace) => {
    const before = latest.get(namespace) ?? Promise.resolve()
    const turn = before
      .catch(() => undefined)
      .then(async () => grant(world, namespace, await allowanceOf(namespace)))

    latest.set(namespace, turn)

    try {
      await turn
    } finally {
      if (latest.get(namespace) === turn) latest.delete(namespace)
    }
  }
}

async function grant(
  { api, cluster }: Pick<ControllerContext, 'api' | 'cluster'>,
  namespace: string,
  allowance: Allowance,
): Promise<void> {
  const [space, quota] = await Promise.all([
    api.get(NAMESPACES, namespace),
    api.get<Quota>(QUOTAS, `${namespace}/${NAME}`),
  ])
  // Nothing can be made in one that is on its way out, and others keep theirs as they like.
  if (!space || !isManagedByKeelson(space) || space.metadata.deletionTimestamp) return

  const asked = quota?.spec?.hard ?? {}
  const { hard = {}, used = {} } = quota?.status ?? {}
  const isStorageBounded = Object.keys(hard).some((name) => name.endsWith('requests.storage'))

  // Asked after the quota: what was let in by it is there by now.
  const claims = isStorageBounded ? await api.list<StorageClaim>(CLAIMS, { namespace }) : []
  const pods = await api.list<CountedPod>(PODS, { namespace })
  const recounted = maxAmounts(used, sumPodUsage(pods, hard))
  const tenant = tenantNameOf(namespace)
  const lastUsed = () => cluster.tenants.all().get(tenant)?.status?.kubernetesGrant?.used
  const written = quota?.metadata.annotations?.[ALLOWANCE] ?? '{}'
  const { limits: most } = await cluster.api.tenants.grantQuota({
    tenant,
    // A limit sent to the API server may take effect at any moment.
    enforced: parseResourceQuota(adjustAmounts(maxAmounts(asked, hard), JSON.parse(written), -1n)),
    used: parseResourceQuota(
      maxAmounts(chargedOf(recounted, allowance, lastUsed), sumClaimedStorage(claims, hard)),
    ),
  })

  const granted = toHardLimits(most!)
  const added = sumAmounts([allowance.overhead, allowance.loan])
  const wanted = adjustAmounts(granted, added, 1n)
  const annotation = JSON.stringify(added, Object.keys(granted).sort())
  if (areHardLimitsEqual(wanted, asked) && annotation === written) return

  const metadata = { name: NAME, namespace, labels: MANAGED_BY_LABEL }
  const limits = defaultsFor(wanted)
  // A request may be waiting for the returned quota, so nothing else is done first.
  if (!sameData(limits, defaultsFor(asked))) await api.apply(RANGES, { metadata, spec: { limits } })

  const annotations = { [ALLOWANCE]: annotation }
  await api.apply(QUOTAS, { metadata: { ...metadata, annotations }, spec: { hard: wanted } })
}

/** The usage that counts against the tenant's quota. */
function chargedOf(
  used: Amounts,
  { loan, overhead }: Allowance,
  lastCharged: () => TenantResources | undefined,
): Amounts {
  const own = adjustAmounts(used, overhead, -1n)
  const before = Object.keys(loan).length > 0 && lastCharged()

  // Until the target pod exists, subtracting its loan would hide other pods.
  return before ? maxAmounts(adjustAmounts(own, loan, -1n), toHardLimits(before)) : own
}

/** What a container gets that does not say: where there is a quota, it would be refused. */
const DEFAULTS: Readonly<Record<string, { readonly limit: string; readonly request: string }>> = {
  cpu: { limit: '250m', request: '25m' },
  memory: { limit: '128Mi', request: '128Mi' },
  'ephemeral-storage': { limit: '2Gi', request: '50Mi' },
}

function defaultsFor(hard: Amounts): readonly object[] {
  const bounded = Object.entries(DEFAULTS).filter(([name]) => `limits.${name}` in hard)
  if (bounded.length === 0) return []

  const each = (which: 'limit' | 'request') =>
    Object.fromEntries(bounded.map(([name, amounts]) => [name, amounts[which]]))

  return [{ type: 'Container', default: each('limit'), defaultRequest: each('request') }]
}

/** Creates the controller; its keys are namespaces. */
export function createQuotaController(
  { cluster, objects }: ControllerContext,
  grant: GrantQuota,
): Controller {
  // That one has changed is all that is asked here.
  const quotas = objects(QUOTAS, ({ metadata: { name, namespace = '' } }) => ({
    metadata: { name, namespace },
  }))

  return {
    name: 'quotas',
    follow(look) {
      quotas.onChange((key) => {
        const [namespace = '', name] = key.split('/')
        if (name === NAME) look(namespace)
      })
      onPodsPlaced(watchPods({ objects }), look)
      watchAllowances(cluster).onChange(look)
      cluster.tenants.onChange((name) => look(namespaceOf(name)))
    },
    async reconcile(namespace) {
      if (!cluster.tenants.all().has(tenantNameOf(namespace))) return undefined

      await ifFound(grant(namespace))
      return quotas.all().has(`${namespace}/${NAME}`) ? PERIOD_MS : UNBOUNDED_MS
    },
  }
}

/** Calls `listener` with the namespace of each pod that gets a node, ends or is deleted. */
function onPodsPlaced(
  pods: ReturnType<typeof watchPods>,
  listener: (namespace: string) => void,
): void {
  const placed = new Set<string>()

  pods.onChange((key) => {
    const isPlaced = pods.all().get(key)?.node !== undefined
    if (isPlaced === placed.has(key)) return

    if (isPlaced) placed.add(key)
    else placed.delete(key)

    listener(key.split('/')[0]!)
  })
}
