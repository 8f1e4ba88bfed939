/** Shared by the `watch` subcommands: prints existing resources, then each change until stopped. */
import { type ObjectMeta, WatchType } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { StreamMethod } from '@keelson/shared/grpc'
import { matchesName } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { followWatch } from '../client/index.ts'
import type { Column } from '../output/index.ts'
import { formatChangeType, type Kind, subjectOf } from '../resource/index.ts'
import { liveOutput, type Session, streamEnd } from '../verb/index.ts'

/** The fields all watch responses share. */
export interface WatchResponse {
  readonly type: WatchType
  readonly resourceVersion: bigint
}

/** One kind's watch. */
export interface ResourceWatch<Item, Request, Response extends WatchResponse> {
  readonly kind: Kind<Item>
  readonly method: StreamMethod<Request, Response>
  /** The only one to watch; NOT_FOUND if it is not there at the beginning. */
  readonly name?: string
  request(resourceVersion: bigint): Request
  item(response: Response): Item | undefined
  json(response: Response): unknown
  /** Whether there is nothing more to see after this one; absent: there always is. */
  readonly isLast?: (item: Item) => boolean
}

interface Change<Item> {
  readonly type: WatchType
  readonly item: Item
}

/**
 * The existing resources, then every change until `end`; interruptions are reported to the user.
 */
export function watchSteps<Response extends WatchResponse>(
  { progress, terminal }: Session,
  end: AbortSignal,
  open: (from: bigint, signal: AbortSignal) => AsyncIterable<Response>,
): AsyncGenerator<Response, void, undefined> {
  return followWatch<Response>({
    open,
    from: 0n,
    clock: terminal.clock,
    signal: AbortSignal.any([terminal.signal, end]),
    patient: false,
    onInterruption: ({ message }) => progress.warn(`${message}; trying again`),
  })
}

/**
 * Prints changes; the last item seen is the result. People see what exists as one table; programs
 * get every step as the API gives it, bookmarks included.
 */
export async function watchResources<Item, Request, Response extends WatchResponse>(
  session: Session,
  watching: ResourceWatch<Item, Request, Response>,
): Promise<Item | undefined> {
  const client = await session.client()
  const { terminal, format } = session
  const output = liveOutput(session, columnsOf(watching.kind, terminal.clock))
  const end = streamEnd(session)
  const forPeople = format === 'table' || format === 'wide'
  const steps = watchSteps<Response>(session, end, (from, until) =>
    client.stream(watching.method, watching.request(from), until),
  )

  let listed: Change<Item>[] | undefined = forPeople ? [] : undefined
  let last: Item | undefined
  try {
    for await (const step of steps) {
      const item = watching.item(step)
      // Not every watch can filter by name. "local" matches that name on any node.
      if (item && watching.name && !hasName(watching.kind, item, watching.name)) continue

      const change = item && { type: step.type, item }
      if (listed && change) {
        listed.push(change)
      } else {
        const rows = listed ?? (change ? [change] : [])
        listed = undefined
        const names = rows.map((row) => subjectOf(watching.kind, row.item))
        if (rows.length > 0 || format === 'json' || format === 'yaml') {
          await output.write(rows, watching.json(step), names)
        }
      }

      last = item ?? last

      if (step.type === WatchType.WATCH_TYPE_BOOKMARK && last === undefined && watching.name) {
        throw watchTargetNotFound(watching.kind.singular, watching.name)
      }

      if (listed === undefined && last !== undefined && watching.isLast?.(last)) break
    }
  } catch (error) {
    if (!end.aborted) throw error
  }

  return last
}

function hasName<Item>(kind: Kind<Item>, item: Item, name: string): boolean {
  const { meta } = item as { readonly meta?: ObjectMeta }
  return matchesName(name, kind.id(item), meta?.tenant) || kind.id(item) === name
}

/** What there is to say about something that cannot be watched because it is not there. */
export function watchTargetNotFound(kind: string, name: string): KeelsonError {
  return new KeelsonError('NOT_FOUND', `${kind} "${name}" does not exist`)
}

/** Ages are of the moment a row is written: a watch may last for days. */
function columnsOf<Item>(kind: Kind<Item>, clock: Clock): readonly Column<Change<Item>>[] {
  const change: Column<Change<Item>> = {
    title: 'CHANGE',
    cell: ({ type }) => formatChangeType(type),
  }

  const columns = kind.columns(clock.now()).map((column, index) => ({
    ...column,
    cell: ({ item }: Change<Item>) => kind.columns(clock.now())[index]!.cell(item),
  }))

  return [change, ...columns]
}
