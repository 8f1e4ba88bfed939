/**
 * Finds the existing resource that a manifest describes, even if other tenants have one of the same
 * name.
 */
import { ClusterServiceService, type ObjectMeta } from '@keelson/shared/api'
import { contractOf, requestFor } from '@keelson/shared/contract'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { localName, qualifiedName, scopeOf } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'
import type { AnyResource, Values } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'
import type { Manifest } from './read.ts'

/** A resource of any kind. */
export interface StoredResource {
  readonly meta?: ObjectMeta
}

/** The name to use in requests, and the resource if it exists. */
export interface LocatedResource {
  readonly id: string
  readonly found: StoredResource | undefined
}

/** The resource of that name; undefined if it does not exist. */
export async function getResource(
  session: Session,
  { address, resource }: Pick<AnyResource, 'address' | 'resource'>,
  name: string,
): Promise<StoredResource | undefined> {
  const { get, item } = contractOf(resource)
  const client = await session.client()
  const answer = await ifFound(
    client.call(get, requestFor(get, address?.request(name, {}) ?? { name })),
  )

  return (answer as Readonly<Record<string, StoredResource>> | undefined)?.[item]
}

/** Moves the tenant of "shop/web", or else that of `--tenant`, to `meta.tenant`. */
export function withOwner(manifest: Manifest, flag = ''): Manifest {
  const { name, noun, shown } = manifest
  const [tenant = '', other] = new Set([scopeOf(name), manifest.tenant, flag].filter(Boolean))
  if (other) {
    throw usageError(
      `${shown}: ${noun.name} "${name}" cannot belong to both "${tenant}" and "${other}"`,
    )
  }

  return { ...manifest, tenant, name: scopeOf(name) === '' ? name : localName(name) }
}

/** A manifest without a tenant describes the caller's own resource, or a cluster-wide name. */
export async function locateResource(
  session: Session,
  definition: AnyResource,
  { name, shown, spec, tenant }: Manifest,
  others: readonly Manifest[],
): Promise<LocatedResource> {
  const get = (id: string): Promise<StoredResource | undefined> =>
    getResource(session, definition, id)

  const found = await get(name).catch((error: unknown) => {
    if (KeelsonError.from(error).reason === 'ambiguous') return 'ambiguous' as const
    throw error
  })

  const owner = typeof found === 'object' ? (found.meta?.tenant ?? '') : undefined
  if (typeof found === 'object' && owner === tenant) return { id: name, found }

  if (tenant !== '') {
    const id = qualifiedName(tenant, name)
    const own = await get(id)
    return { id: found || own ? id : name, found: own }
  }

  if (typeof found !== 'object') return { id: name, found: undefined }

  // A snapshot gets its tenant from its volume or VM.
  const [noun, field] =
    definition.resource === 'VmSnapshot' ? ['vm', 'virtualMachine'] : ['volume', 'volume']

  const hasOwnSource = others.some(
    (one) => one.noun.name === noun && one.name === spec[field] && one.tenant === '',
  )

  const hasSameSource =
    spec[field] &&
    !hasOwnSource &&
    spec[field] === (found as { readonly spec?: Values }).spec?.[field]
  if (hasSameSource || (await get(`/${name}`))) return { id: name, found }

  const client = await session.client()
  const identity = await client.call(ClusterServiceService.getIdentity, {})
  if (identity.tenant === owner) return { id: name, found }

  session.progress.warn(
    `${shown}: ${definition.kind.singular} "${name}" has no meta.tenant, so it is not ${owner}/${name}`,
  )

  return { id: name, found: undefined }
}
