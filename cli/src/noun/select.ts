/** Selects the resources that a command acts on, by name or label selector. */
import { contractOf, type ResourceName, requestFor, responseToJson } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { listPages } from '../client/index.ts'
import { usageError } from '../errors/index.ts'
import type { View } from '../output/index.ts'
import { type AnyResource, joinViews, type Values } from '../resource/index.ts'
import { type Session, text } from '../verb/index.ts'

/** The flag that chooses. */
export const selectionFlags = {
  selector: text('selector', 'select by labels instead of by name', { short: 'l' }),
} as const

/** The items that a filter leaves, from all pages. */
export async function listAll<T>(
  session: Session,
  resource: ResourceName,
  filter: Values,
  limit?: number,
): Promise<{ readonly first: object; readonly items: T[]; readonly nextPageToken: string }> {
  const client = await session.client()
  const { items, list } = contractOf(resource)
  return listPages(
    (pageSize, pageToken) =>
      client.call(list, requestFor(list, { ...filter, pageSize, pageToken })),
    (page) => (page as unknown as Readonly<Record<string, readonly T[]>>)[items] ?? [],
    limit,
  )
}

/** Names, as they are given or as they are found; INVALID_ARGUMENT without any way to choose. */
export async function chosenNames(
  session: Session,
  { kind, resource }: Pick<AnyResource, 'kind' | 'resource'>,
  names: readonly string[],
  labelSelector: string | undefined,
): Promise<readonly string[]> {
  if (labelSelector === undefined) {
    if (names.length > 0) return names
    throw usageError("missing required argument 'name'", 'or select by labels with -l')
  }

  if (names.length > 0) throw usageError('names and --selector are mutually exclusive')

  const { items } = await listAll(session, resource, { labelSelector })
  if (items.length === 0) session.progress.note(`no ${kind.plural} match "${labelSelector}"`)
  return items.map((item) => kind.id(item))
}

/** The resource of that name, with the whole answer as JSON. */
export async function getOne<T>(
  session: Session,
  { address, kind, resource }: AnyResource,
  name: string,
  values: Values = {},
): Promise<{ readonly item: T; readonly json: object }> {
  const client = await session.client()
  const { get, item } = contractOf(resource)
  const answer = await client.call(get, requestFor(get, address?.request(name, values) ?? { name }))
  const found = (answer as Readonly<Record<string, T | undefined>>)[item]
  if (found !== undefined) return { item: found, json: responseToJson(get, answer) }
  throw new KeelsonError('INTERNAL', `the coordinator's response has no ${kind.singular} "${name}"`)
}

/**
 * Runs an action on each resource and prints all outcomes. One failure does not stop the others.
 * `begin` may return a wait, so that nodes work on all of them at once.
 */
export async function runForEachResource(
  session: Session,
  names: readonly string[],
  begin: (name: string) => Promise<View | (() => Promise<View>)>,
  join: (views: readonly View[]) => View = joinViews,
): Promise<void> {
  const errors: KeelsonError[] = []

  const attempt = async <T>(work: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await work()
    } catch (error) {
      if (names.length === 1 || session.terminal.signal.aborted) throw error

      errors.push(KeelsonError.from(error))
      return undefined
    }
  }

  const begun: (View | (() => Promise<View>) | undefined)[] = []
  for (const name of names) begun.push(await attempt(() => begin(name)))
  const views: View[] = []
  for (const one of begun) {
    const view = typeof one === 'function' ? await attempt(one) : one
    if (view) views.push(view)
  }

  if (views.length > 0) await session.print(join(views))

  const [first] = errors
  if (!first) return

  const { code, reason } = first
  throw new KeelsonError(code, `${errors.length} of ${names.length} failed`, {
    details: errors.flatMap(({ details, message }) => [
      message,
      ...details.map((line) => `  ${line}`),
    ]),
    ...(reason && { reason }),
  })
}
