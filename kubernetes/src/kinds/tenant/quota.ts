/**
 * What the namespace of a tenant may use. Its ResourceQuota is a grant: the amounts in it are taken
 * out of the tenant's quota before the API server allows them, and go back when it no longer does.
 * So pods and claims of Kubernetes and what is made in Keelson never have more together.
 */
import { isDeepStrictEqual } from 'node:util'
import { ifFound } from '@keelson/shared/errors'
import { type KubeObject, NAMESPACES, type ObjectKind } from '../../api-server/index.ts'
import { namespaceOf, recordOf } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { CLAIMS } from '../persistent-volume/index.ts'
import { isOurs, OURS } from '../published/index.ts'
import type { World } from '../world.ts'
import { type Amounts, amountsOf, hardOf, highestOf, isSameHard } from './amounts.ts'
import { type StorageClaim, storageOf } from './claims.ts'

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
/** What nobody tells goes unseen no longer than that. */
const PERIOD_MS = 30_000
/** The same where there is no quota, which its record would tell. */
const UNBOUNDED_MS = 600_000

interface Quota extends KubeObject {
  readonly spec?: { readonly hard?: Amounts }
  readonly status?: { readonly hard?: Amounts; readonly used?: Amounts }
}

/** Gives a namespace what its tenant has for it, and tells the coordinator what it uses. */
export type Grant = (namespace: string) => Promise<void>

/**
 * Grants for one namespace follow each other: an answer that is written late would allow what was
 * given to somebody else meanwhile.
 */
export function createGrant(world: Pick<World, 'api' | 'cluster'>): Grant {
  const latest = new Map<string, Promise<void>>()
  return async (namespace) => {
    const before = latest.get(namespace) ?? Promise.resolve()
    const turn = before.catch(() => undefined).then(() => grant(world, namespace))
    latest.set(namespace, turn)
    try {
      await turn
    } finally {
      if (latest.get(namespace) === turn) latest.delete(namespace)
    }
  }
}

async function grant(
  { api, cluster }: Pick<World, 'api' | 'cluster'>,
  namespace: string,
): Promise<void> {
  const [space, quota] = await Promise.all([
    api.get(NAMESPACES, namespace),
    api.get<Quota>(QUOTAS, `${namespace}/${NAME}`),
  ])
  // Nothing can be made in one that is on its way out, and others keep theirs as they like.
  if (!space || !isOurs(space) || space.metadata.deletionTimestamp) return
  const asked = quota?.spec?.hard ?? {}
  const { hard = {}, used = {} } = quota?.status ?? {}
  const isStorageBounded = Object.keys(hard).some((name) => name.endsWith('requests.storage'))
  // Asked after the quota: what was let in by it is there by now.
  const claims = isStorageBounded ? await api.list<StorageClaim>(CLAIMS, { namespace }) : []
  const { limits: most } = await cluster.api.tenants.grantQuota({
    tenant: recordOf(namespace),
    // What the API server was told to allow, it may allow at any moment.
    enforced: amountsOf(highestOf(asked, hard)),
    used: amountsOf(highestOf(used, storageOf(claims, hard))),
  })
  const wanted = hardOf(most!)
  if (isSameHard(wanted, asked)) return
  const metadata = { name: NAME, namespace, labels: OURS }
  const limits = defaultsFor(wanted)
  // Somebody may wait for what is given back: nothing else is done first.
  if (!isDeepStrictEqual(limits, defaultsFor(asked)))
    await api.apply(RANGES, { metadata, spec: { limits } })
  await api.apply(QUOTAS, { metadata, spec: { hard: wanted } })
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

/** Makes the controller; its keys are namespaces. */
export function keepQuotas({ cluster, objects }: World, grant: Grant): Controller {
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
      cluster.tenants.onChange((name) => look(namespaceOf(name)))
    },
    async reconcile(namespace) {
      if (!cluster.tenants.all().has(recordOf(namespace))) return undefined
      await ifFound(grant(namespace))
      return quotas.all().has(`${namespace}/${NAME}`) ? PERIOD_MS : UNBOUNDED_MS
    },
  }
}
