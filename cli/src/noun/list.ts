/** The generic `list` subcommand, with paging and an optional watch. */
import {
  contractOf,
  type MessageOf,
  type ResourceName,
  responseToJson,
} from '@keelson/shared/contract'
import { usageError } from '../errors/index.ts'
import { listJson, listView, type Resource, type Values } from '../resource/index.ts'
import {
  defineVerb,
  listingFlags,
  optionalArguments,
  type Session,
  type Verb,
} from '../verb/index.ts'
import { watchResources } from './follow.ts'
import { getOne, listAll } from './select.ts'
import { sortItems } from './sort.ts'

/** `list`: every page, or as many items as asked for; then their changes, if wanted. */
export function listVerb<R extends ResourceName>(definition: Resource<R>): Verb {
  const { example, kind, title = kind.plural } = definition
  const { singular: noun } = kind
  const columns = kind.columns(0).map((column) => column.title)
  const { examples = [], filters = {} } = definition.list ?? {}
  return defineVerb({
    name: 'list',
    aliases: ['get', 'ls'],
    summary: `list ${title}`,
    args: { names: optionalArguments(`only these ${kind.plural}`, noun) },
    flags: {
      ...filters,
      ...listingFlags,
      sortBy: { ...listingFlags.sortBy, complete: columns },
      where: {
        ...listingFlags.where,
        complete: (typed: string) => conditionsLike(definition.resource, typed),
      },
    },
    examples: [
      ...(examples.length > 0 ? examples : [`${noun} list`, `${noun} list -o json`]),
      `${noun} list --where meta.name!=${example}`,
      `${noun} list --sort-by AGE`,
      `${noun} list --watch`,
    ],
    async run({ args: { names }, flags, session }) {
      const values: Values = flags
      const given = Object.keys(filters).filter((name) => values[name] !== undefined)
      const fields = definition.list?.fields ?? {}
      const filter = Object.fromEntries(given.map((name) => [fields[name] ?? name, values[name]]))
      if (!flags.watch) return printList(session, definition, names, { ...flags, filter })

      const others = [...given, ...['match', 'limit', 'sortBy'].filter((name) => values[name])]
      if (names.length > 1 || others.length > 0 || flags.where.length > 0) {
        throw usageError('--watch can only be filtered by --selector or a single name')
      }

      await watchAll(session, definition, names[0], flags.selector)
    },
  })
}

/** Fields to choose by; behind the "=" the words that one can have. */
async function conditionsLike(resource: ResourceName, typed: string): Promise<readonly string[]> {
  const { fieldAt, pathsOf } = await import('@keelson/shared/fields')
  const [, path = '', sign = ''] = /^([^=!]*)(!?=)/.exec(typed) ?? []
  if (sign === '') return pathsOf(`keelson.v1.${resource}`).map((one) => `${one}=`)
  return fieldAt(`keelson.v1.${resource}`, path).words.map((word) => `${path}${sign}${word}`)
}

interface ListFlags {
  readonly selector: string | undefined
  readonly match: string | undefined
  readonly where: readonly string[]
  readonly limit: number | undefined
  readonly all: boolean
  readonly sortBy: string | undefined
  readonly filter: Values
}

async function printList<R extends ResourceName>(
  session: Session,
  definition: Resource<R>,
  names: readonly string[],
  { all, filter, match, selector, sortBy, where, ...flags }: ListFlags,
): Promise<void> {
  const { kind, resource } = definition
  const { items: field, list } = contractOf(resource)
  const limit = all ? undefined : flags.limit
  const asked = { ...filter, labelSelector: selector, nameFilter: match, where }
  if (names.length > 0 && where.length > 0) {
    throw usageError('names and --where are mutually exclusive')
  }

  // The least can only be found among all.
  const found =
    names.length > 0
      ? { first: {}, items: await named(session, definition, names), nextPageToken: '' }
      : await listAll<MessageOf<R>>(session, resource, asked, sortBy ? undefined : limit)

  const nowMs = session.terminal.clock.now()
  const items = sortBy
    ? (await sortItems(found.items, sortBy, definition, nowMs)).slice(0, limit)
    : found.items

  const { nextPageToken } = found
  const json = responseToJson(list, {
    resourceVersion: 0n,
    ...found.first,
    [field]: items,
    nextPageToken,
  })

  const isTable = session.format === 'table' || session.format === 'wide'
  const isWhole = names.length + where.length === 0 && (selector ?? match ?? limit) === undefined
  const embedded = isTable && isWhole ? await definition.list?.embedded?.(session, filter) : []
  const rows = [...items, ...(embedded ?? [])]
  await session.print(listView(kind, rows, listJson(field, json)))

  if (isTable && rows.length === 0) session.progress.note(`no ${kind.plural}`)

  if (isTable && (nextPageToken !== '' || items.length < found.items.length)) {
    session.progress.note(`showing only the first ${items.length} ${kind.plural}`)
  }

  for (const item of items) {
    for (const warning of definition.list?.warningsOf?.(item) ?? []) session.progress.warn(warning)
  }
}

async function named<R extends ResourceName>(
  session: Session,
  definition: Resource<R>,
  names: readonly string[],
): Promise<MessageOf<R>[]> {
  const items: MessageOf<R>[] = []
  for (const name of names) items.push((await getOne<MessageOf<R>>(session, definition, name)).item)
  return items
}

/** Prints what exists and every change, of one or of all that are selected. */
export async function watchAll<R extends ResourceName>(
  session: Session,
  { kind, resource }: Pick<Resource<R>, 'kind' | 'resource'>,
  name = '',
  labelSelector = '',
): Promise<void> {
  const { item, watch } = contractOf(resource)
  await watchResources(session, {
    kind,
    method: watch,
    name,
    // Some watches know names, and spare us what we would leave out.
    request: (resourceVersion) => ({ labelSelector, resourceVersion, name }),
    item: (step) => (step as unknown as Readonly<Record<string, MessageOf<R> | undefined>>)[item],
    json: (step) => responseToJson(watch, step),
  })
}
