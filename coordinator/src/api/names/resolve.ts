/**
 * Resolves a resource name in an API request ("web") to its ID ("shop/web"), and refuses ambiguous
 * names.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { checkName, localName, qualifiedName, scopeOf } from '@keelson/shared/model'
import { idFor, type NamedKind, OWNED_KINDS, type Reference } from '../../kinds/index.ts'
import { reachingNodes } from '../../placement/index.ts'
import { type Caller, candidateIds, canSee, exactId, ownId } from './lookup.ts'

/** Where the names of a request are resolved. */
export interface NameScope {
  readonly caller: Caller
  /** The tenant whose names come first. */
  readonly home: string
  /** Whether new objects get cluster-wide IDs, as those of Kubernetes do. */
  readonly isClusterWide: boolean
  /** The object of the request and its stored references, as IDs by "kind/local name". */
  readonly known: ReadonlyMap<string, ReadonlySet<string>>
}

const MAX_LISTED = 20
/** Other texts are addresses, or invalid names that the handler refuses. */
const NAME = /^[a-z0-9-]{1,63}$/

/** The ID that a name refers to. Raises INVALID_ARGUMENT if it is ambiguous. */
export function resolveName(scope: NameScope, { access, kind }: Reference, name: string): string {
  const { caller, home, isClusterWide, known } = scope
  if (access === 'new') return newId(scope, kind, name)
  if (name.includes('/')) return exactId(caller, kind, name)
  if (!NAME.test(name)) return name

  const own = ownId(caller, kind, home, name)
  if (own) return own

  const kept = known.get(`${kind}/${name}`)
  if (kept?.has(name)) return name

  const ids = kept?.size === 1 ? [...kept] : candidateIds(caller, kind, home, name, MAX_LISTED + 1)

  // An interface can also name a node's link, which another tenant's network must not capture.
  const mayBeLink = kind === 'network' && access === 'use'
  if (mayBeLink && !kept && (ids.length === 0 || isNodeLink(caller, name))) return name
  if (ids.length > 1) throw ambiguous(caller, kind, name, ids)
  return ids[0] ?? (isClusterWide ? name : qualifiedName(home, name))
}

function isNodeLink({ state }: Caller, name: string): boolean {
  return !state.table('network').has(name) && reachingNodes(state, name).length > 0
}

function newId({ caller, home, isClusterWide }: NameScope, kind: NamedKind, name: string): string {
  const { noun } = OWNED_KINDS.get(kind)!
  const local = localName(name)
  if (local !== name && scopeOf(name) !== home) {
    const owner = home === '' ? 'the administrator' : `tenant "${home}"`
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${noun} name "${name.slice(0, 130)}" does not match its owner, ${owner}`,
      { details: ['a name is a DNS label, optionally after its existing tenant and a slash'] },
    )
  }

  if (local !== name) checkName(noun, local)
  if (isClusterWide || !NAME.test(local)) return local
  return ownId(caller, kind, home, local) ?? idFor(caller.state, kind, home, local)
}

function ambiguous(
  caller: Caller,
  kind: NamedKind,
  name: string,
  ids: readonly string[],
): KeelsonError {
  const sorted = ids.toSorted()
  const exists = (id: string): boolean => canSee(caller, kind, id)
  const listed = sorted.slice(0, MAX_LISTED).map((id) => (exists(id) ? id : `${id} (deleted)`))
  const more = ids.length > MAX_LISTED ? ', …' : ''
  return new KeelsonError(
    'INVALID_ARGUMENT',
    `${OWNED_KINDS.get(kind)!.noun} "${name}" is ambiguous: ${listed.join(', ')}${more}`,
    { reason: 'ambiguous', details: [`include the tenant, as in ${sorted.find(exists)}`] },
  )
}
