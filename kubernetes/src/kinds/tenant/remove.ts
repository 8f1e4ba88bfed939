/**
 * Deletes a tenant bottom-up: child tenants, VMs, their disks, the namespace with its contents, and
 * finally the record. It waits for resources created directly in Keelson, and never deletes them.
 */
import { ifFound } from '@keelson/shared/errors'
import { type KubeObject, NAMESPACES, type ObjectKind } from '../../api-server/index.ts'
import { tenantNameOf } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { KIND } from './definition.ts'
import { namespaceOfTenant, type Tenant, type Tenants } from './hierarchy.ts'
import { DELETION_ALLOWED, GUARDED_MARKER } from './policies.ts'
import { isReadOnly } from './publish.ts'
import { isRecordManagedBy } from './record.ts'

/** Kinds that others of the group live on, in the order of going: disks, then services. */
const LAST = ['vmdisks', 'etcds', 'ingresses', 'monitorings', 'seaweedfses', 'infos']

/** Does the next step, and says what is waited for; undefined when nothing is left. */
export async function advanceTenantDeletion(
  world: ControllerContext,
  tenant: Tenant,
  tenants: Tenants,
): Promise<string | undefined> {
  const { api, cluster } = world
  const namespace = namespaceOfTenant(tenant)
  const name = tenantNameOf(namespace)
  const { tenant: record } = (await ifFound(cluster.api.tenants.getTenant({ name }))) ?? {}
  // Another tenant had the name first.
  if (record && !isRecordManagedBy(record, tenant)) return undefined
  return (
    (await childrenOf(world, namespace, tenants)) ??
    strangersOf(world, name) ??
    (await appsIn(world, namespace)) ??
    (await removeNamespace(api, namespace)) ??
    (record && (await removeRecord(world, name)))
  )
}

async function childrenOf({ api }: ControllerContext, namespace: string, tenants: Tenants) {
  const children = [...tenants.values()].filter(({ metadata }) => metadata.namespace === namespace)
  const shown = children.filter(isReadOnly)
  if (shown.length > 0) {
    return `${listOf('tenant', shown.map(nameOf))}, made in Keelson: delete it there`
  }

  return removeAll(api, KIND, children)
}

/** Kinds of what a tenant can own, and what one is called. */
const MADE = [
  ['virtualMachines', 'machine'],
  ['snapshots', 'snapshot'],
  ['volumes', 'volume'],
] as const

/** What is in the tenant, and was not made for an object of Kubernetes. */
function strangersOf({ cluster }: ControllerContext, tenant: string): string | undefined {
  for (const [kind, what] of MADE) {
    const all = [...cluster[kind].all().values()].map(({ meta }) => meta!)
    const strange = all.filter((meta) => meta.tenant === tenant && !meta.kubernetes)
    const names = strange.map(({ name }) => name)
    if (names.length > 0) {
      return `${listOf(what, names)}, made in Keelson: delete it there if it is no longer needed`
    }
  }

  return undefined
}

async function appsIn({ api }: ControllerContext, namespace: string): Promise<string | undefined> {
  const kinds = (await api.kindsIn(KIND.apiVersion)).filter(({ plural }) => plural !== KIND.plural)
  const stages = [kinds.filter(({ plural }) => !LAST.includes(plural))]
  for (const last of LAST) stages.push(kinds.filter(({ plural }) => plural === last))

  for (const stage of stages) {
    const left: string[] = []
    for (const kind of stage) {
      const waited = await removeAll(api, kind, await api.list(kind, { namespace }))
      if (waited !== undefined) left.push(waited)
    }

    if (left.length > 0) return left.join(', ')
  }

  return undefined
}

async function removeNamespace(
  api: ControllerContext['api'],
  name: string,
): Promise<string | undefined> {
  const seen = await api.get<KubeObject & { readonly status?: Terminating }>(NAMESPACES, name)
  // One that is not guarded was never the tenant's, or was left to its owner.
  if (seen?.metadata.labels?.[GUARDED_MARKER] === undefined) return undefined

  if (!seen.metadata.deletionTimestamp) {
    await api.patch(NAMESPACES, name, {
      metadata: { labels: { [GUARDED_MARKER]: DELETION_ALLOWED } },
    })
    await api.remove(NAMESPACES, seen)
  }

  const left = (seen.status?.conditions ?? []).filter(({ status }) => status === 'True')
  return [`namespace ${name}`, ...left.map(({ message }) => message)].join(': ')
}

interface Terminating {
  readonly conditions?: readonly { readonly status: string; readonly message: string }[]
}

async function removeRecord(
  { cluster }: ControllerContext,
  name: string,
): Promise<string | undefined> {
  const left = await ifFound(cluster.api.tenants.deleteTenant({ name }))
  return left && `tenant "${name}" of Keelson`
}

/** Deletes objects that are not on their way yet; undefined if there are none. */
async function removeAll(
  api: ControllerContext['api'],
  kind: ObjectKind,
  objects: readonly KubeObject[],
): Promise<string | undefined> {
  for (const object of objects) {
    if (!object.metadata.deletionTimestamp) await api.remove(kind, object)
  }

  return objects.length === 0 ? undefined : listOf(kind.kind, objects.map(nameOf))
}

/** Maximum names in the message; users can list the rest. */
const TOLD = 5

function listOf(what: string, names: readonly string[]): string {
  const more = names.length > TOLD ? ` and ${names.length - TOLD} more` : ''
  return `${what} ${names.slice(0, TOLD).join(', ')}${more}`
}

function nameOf({ metadata }: KubeObject): string {
  return metadata.name
}
