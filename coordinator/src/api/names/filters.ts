/**
 * Resolves the resource names in list, watch and event filters to IDs. An ambiguous name selects
 * all its candidates.
 */
import type { ListRequest } from '@keelson/shared/contract'
import type { DescField, DescMessage } from '@keelson/shared/fields'
import { type NamedKind, ownedKindOf, splitSubject } from '../../kinds/index.ts'
import { findNameUse, type NameUse, RESOURCE_NAMES } from './fields.ts'
import { type Caller, candidateIds, exactId, visibleIdsWithName } from './lookup.ts'
import { getNameIndex } from './name-index.ts'

/** A filter for `matchesName` or `matchesSubject` that selects what the name means now. */
export function resolveFilter(caller: Caller, use: NameUse, text: string): string {
  const [prefix, kind, name] = parse(use, text)
  if (!kind || name.includes('/')) return text

  const [id, other] = candidateIds(caller, kind, caller.tenant, name)
  if (id === undefined || other !== undefined) return text
  return prefix + (id.includes('/') ? id : `/${id}`)
}

function parse(
  use: NameUse,
  text: string,
): [prefix: string, kind: NamedKind | undefined, name: string] {
  if (use !== 'subject') return ['', use.kind, text]

  const [word, name] = splitSubject(text)
  return [`${word}/`, ownedKindOf(word), name]
}

/** A request for a list of `item`, with IDs in its conditions and ordered by local name. */
export function resolveList(caller: Caller, item: DescMessage, request: ListRequest): ListRequest {
  const where = request.where.map((condition) => resolveCondition(caller, item, condition))
  const kind = RESOURCE_NAMES.get(item.name)?.kind
  if (!kind || request.orderBy !== '') return { ...request, where }

  // Without qualified IDs, the table is in that order already. Later pages follow the first.
  const needsSorting =
    request.pageToken === ''
      ? caller.tenant !== '' || getNameIndex(caller.state).hasQualifiedIds(kind)
      : Buffer.from(request.pageToken, 'base64url').toString().startsWith('["meta.name"')

  return { ...request, where, orderBy: needsSorting ? 'meta.name' : '' }
}

function resolveCondition(caller: Caller, item: DescMessage, condition: string): string {
  const [, path = '', sign = '', values = ''] = /^([\w. ]+)(!?=)([^\\]+)$/.exec(condition) ?? []
  const isOwnName = path.trim() === 'meta.name'
  const use = isOwnName ? RESOURCE_NAMES.get(item.name) : nameUseAt(item, path.trim())
  if (!use) return condition

  const ids = [...new Set(values.split('|'))].flatMap((text) => {
    const [prefix, kind, name] = parse(use, text)
    if (!kind || name === '') return text
    if (name.includes('/')) return prefix + exactId(caller, kind, name)

    const found = isOwnName
      ? [...visibleIdsWithName(caller, kind, name)]
      : candidateIds(caller, kind, caller.tenant, name, Infinity)

    const deleted = getNameIndex(caller.state).lastEvents(kind, name).keys()
    return (found.length > 0 ? found : [name, ...deleted]).map((id) => prefix + id)
  })

  return `${path}${sign}${ids.join('|')}`
}

function nameUseAt(item: DescMessage, path: string): NameUse | undefined {
  let type: DescMessage | undefined = item
  let field: DescField | undefined
  for (const step of path.split('.')) {
    field = type?.fields.find(({ jsonName, name }) => step === jsonName || step === name)
    type = field?.message
  }

  return field && findNameUse(field, {})
}
