/** Adds `--tenant` to the subcommands of tenant-owned resources, and qualifies names with it. */
import type { ObjectMeta } from '@keelson/shared/api'
import { contractOf, type ListRequest, type ResourceName } from '@keelson/shared/contract'
import { checkName, qualifiedName, scopeOf } from '@keelson/shared/model'
import type { Client } from '../client/index.ts'
import { usageError } from '../errors/index.ts'
import { type Flag, isGroup, text, type Verb, type VerbGroup } from '../verb/index.ts'

interface Item {
  readonly meta?: ObjectMeta
}

/** Other arguments are IP addresses or label changes. */
const NAME = /^([a-z0-9-]*\/)?[a-z0-9-]*[a-z0-9]$/

export const tenantFlag: Flag<string | undefined> = text(
  'name',
  "act only on this tenant's resources; a name can also be tenant/name",
  { complete: 'tenant' },
)

/** The name in the tenant of `--tenant`. Raises INVALID_ARGUMENT if it names another tenant. */
export function inTenant(tenant: string | undefined, name: string): string {
  if (tenant === undefined || !NAME.test(name)) return name

  const qualified = qualifiedName(checkName('tenant', tenant), name)
  if (scopeOf(qualified) !== tenant) throw usageError(`"${name}" contradicts --tenant ${tenant}`)
  return qualified
}

/** Adds `--tenant`, except to verbs that create something and use the flag for its owner. */
export function withTenantFlag(resource: ResourceName, verb: Verb | VerbGroup): Verb | VerbGroup {
  if (isGroup(verb)) {
    return { ...verb, verbs: verb.verbs.map((one) => withTenantFlag(resource, one)) }
  }

  const own = verb.flags?.tenant
  if (own && verb.name !== 'list') return verb
  return {
    ...verb,
    flags: { ...verb.flags, tenant: own ?? tenantFlag },
    run({ args, flags, session }) {
      const tenant = flags.tenant as string | undefined
      if (tenant === undefined || (own && tenant === '')) return verb.run({ args, flags, session })

      checkName('tenant', tenant)

      if (!verb.flags?.selector && Object.values(args).every((value) => value === undefined)) {
        throw usageError('--tenant needs a name')
      }

      const qualify = (value: string | string[] | undefined): unknown =>
        Array.isArray(value) ? value.map(qualify) : value && inTenant(tenant, value)

      const client = async () => onlyTenant(await session.client(), resource, tenant)
      return verb.run({
        args: Object.fromEntries(Object.entries(args).map(([key, value]) => [key, qualify(value)])),
        flags,
        session: own ? session : { ...session, client },
      })
    },
  }
}

/** A client whose lists and watches of the resource contain only the tenant's objects. */
function onlyTenant(client: Client, resource: ResourceName, tenant: string): Client {
  const { item, list, watch } = contractOf(resource)
  const isOwn = ({ meta }: Item): boolean => meta?.tenant === tenant
  return {
    ...client,
    async call(method, request) {
      if (method.path !== list.path) return client.call(method, request)

      const where = [...(request as ListRequest).where, `meta.tenant=${tenant}`]
      return client.call(method, { ...request, where })
    },
    async *stream(method, request, signal) {
      for await (const step of client.stream(method, request, signal)) {
        const changed = method.path === watch.path && (step as Record<string, Item>)[item]
        if (!changed || isOwn(changed)) yield step
      }
    },
  }
}
