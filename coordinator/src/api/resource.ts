/**
 * Generic list, get and watch handlers for all kinds, and create and delete handlers for simple
 * ones.
 */
import { int64, required } from '@keelson/shared/codec'
import {
  contractOf,
  type ListRequest,
  type MessageOf,
  type ResourceName,
  type ServiceOf,
} from '@keelson/shared/contract'
import type { CallContext, ServiceHandlers, StreamHandler } from '@keelson/shared/grpc'
import {
  checkName,
  checkScopedName,
  matchesName,
  type ObjectMeta,
  parseSelector,
  qualifiedName,
} from '@keelson/shared/model'
import {
  type AnyResource,
  admitNamed,
  admitOwner,
  type ListSelection,
  type NamedRequest,
  OWNED_KINDS,
  type Resource,
  requireFound,
} from '../kinds/index.ts'
import type { ReadonlyTable, RecordKind, RecordTypes } from '../state/index.ts'
import type { Committed } from '../store/commit/index.ts'
import { requireReadAccess } from './authorization.ts'
import {
  paginateTable,
  parseListQuery,
  type WatchOptions,
  watch,
  withComputedChanges,
} from './listing/index.ts'
import { authorizeMutation } from './mutation.ts'
import { presentWatchStep } from './present.ts'
import type { CurrentTerm, ScheduledContext, Term } from './term.ts'

/** Any record with an identity. */
interface Item {
  readonly meta: ObjectMeta
}
type Handler<Request> = (request: Request, context: CallContext) => Promise<object>
type Handlers = Readonly<Record<string, Handler<never> | StreamHandler<never, object>>>
interface UpdateRequest extends Pick<NamedRequest, 'name' | 'dryRun'> {
  readonly spec?: object
  readonly expectedResourceVersion: bigint
}
type WatchRequest = ListSelection & {
  readonly labelSelector?: string
  readonly resourceVersion: bigint
  readonly includeComputed?: boolean | undefined
}

/** What the service of a resource has in common with all others. */
export function resourceHandlers<R extends ResourceName, K extends RecordKind>(
  current: CurrentTerm,
  resource: Resource<R, K>,
): ServiceHandlers<ServiceOf<R>> {
  const handlers = { ...readingHandlers(current, resource), ...writtenHandlers(current, resource) }
  // The tests of the contract hold the methods to the names and fields that are used here.
  return handlers as ServiceHandlers<ServiceOf<R>>
}

function readingHandlers(current: CurrentTerm, resource: AnyResource): Handlers {
  const { get, item, items, list, watch: follow } = contractOf(resource.message)
  const { kind, newestFirst, noun } = resource
  const tableOf = (term: Term): ReadonlyTable<Item> => term.pipeline.state.table(kind) as never
  const selected = (term: Term, request: ListSelection): ((one: Item) => boolean) | undefined =>
    resource.selects?.(request, term.pipeline.state)

  const listed = (term: Term) => ({
    codec: resource.codec,
    message: resource.message,
    seen: seen(term, resource) as (one: Item) => unknown,
    isDerived: (path: string) => isDerived(resource, path),
  })

  const listAll: Handler<ListRequest & ListSelection> = async (request, context) => {
    requireReadAccess(context)
    const term = current(context)
    const order = newestFirst ? 'descending' : 'ascending'
    const fits = selected(term, request)
    const hides = request.hideInternal ? (one: Item) => !!resource.isInternal?.(one) : undefined
    const choice = { ...parseListQuery(listed(term), request), fits, hides }
    const page = paginateTable(tableOf(term), request, choice, order)
    const response = {
      [items]: page.items.map((one) => presentRecord(term, resource, one)),
      nextPageToken: page.nextPageToken,
      ...(page.totalSize !== undefined && { totalSize: page.totalSize }),
      resourceVersion: BigInt(term.pipeline.state.revision),
    }

    await term.pipeline.settled()
    return response
  }

  type Asked = { readonly name: string; readonly node?: string }

  const getOne: Handler<Asked> = async ({ name, node = '' }, context) => {
    requireReadAccess(context)
    const term = current(context)
    const id = resource.find?.(term.pipeline.state, name, node) ?? name
    const response = {
      [item]: presentRecord(term, resource, requireFound(tableOf(term).get(id), noun, name)),
    }

    await term.pipeline.settled()
    return response
  }

  async function* watchAll(request: WatchRequest, context: ScheduledContext) {
    requireReadAccess(context)
    const term = current(context)
    const { labelSelector = '', name = '', resourceVersion } = request
    const [hasLabels, isSelected] = [parseSelector(labelSelector), selected(term, request)]
    const options: WatchOptions<Item> = {
      kind,
      table: tableOf(term),
      signal: context.signal,
      takeTurn: context.takeTurn,
      resourceVersion: Number(resourceVersion),
      matches: (one) =>
        (name === '' || matchesName(name, one.meta.name, one.meta.tenant)) &&
        hasLabels(one.meta.labels) &&
        isSelected?.(one) !== false,
    }

    const stored = watch(term.pipeline, options)
    const steps =
      request.includeComputed && resource.present
        ? withComputedChanges(stored, term, options, seen(term, resource))
        : stored

    for await (const step of steps) {
      yield {
        ...presentWatchStep(step),
        [item]: step.item && presentRecord(term, resource, step.item),
      }
    }
  }

  return { [methodOf(list)]: listAll, [methodOf(get)]: getOne, [methodOf(follow)]: watchAll }
}

/** Creating, changing and deleting, of kinds that are a spec which only users write. */
function writtenHandlers(current: CurrentTerm, resource: AnyResource): Handlers {
  const { message, noun, written } = resource
  const { create, item, remove, update } = contractOf(message)
  if (!written || !create || !remove) return {}

  const admit = (spec: object | undefined) => written.admit(codec.read(spec, 'spec'))
  const codec = required<object, object>(written.codec)

  const createOne: Handler<
    NamedRequest & { readonly spec?: object; readonly tenant?: string }
  > = async (request, context) => {
    const { submit, term } = authorizeMutation(current, context)
    const named = { ...admitNamed(request), ...admitOwner({ tenant: request.tenant }) }
    const fields = { ...named, spec: admit(request.spec) }
    const check = OWNED_KINDS.has(resource.kind) ? checkScopedName : checkName
    check(noun, request.name)

    const committed = await submit(written.creates, fields as never)
    return { [item]: presentCommitted(term, resource, committed.outcome.name, committed) }
  }

  const removeOne: Handler<Pick<NamedRequest, 'name' | 'dryRun'>> = async (request, context) => {
    const { submit, term } = authorizeMutation(current, context)
    const committed = await submit(written.deletes, request as never)

    // Returns a resource that its node must still release, if the response has a field for it.
    return { [item]: presentCommitted(term, resource, committed.outcome.name, committed) }
  }

  const updateOne: Handler<UpdateRequest> = async ({ spec, ...request }, context) => {
    const { submit, term } = authorizeMutation(current, context)
    const { expectedResourceVersion: asked, ...named } = request
    const expectedResourceVersion = int64.read(asked, 'expected_resource_version')
    const fields = { ...named, expectedResourceVersion, spec: admit(spec) }
    const committed = await submit(written.updates!, fields as never)
    return { [item]: presentCommitted(term, resource, committed.outcome.name, committed) }
  }

  return {
    [methodOf(create)]: createOne,
    ...(update && written.updates && { [methodOf(update)]: updateOne }),
    [methodOf(remove)]: removeOne,
  }
}

/** A record of the resource as callers see it. */
export function presentRecord<R extends ResourceName, K extends RecordKind>(
  term: Term,
  resource: Resource<R, K>,
  record: RecordTypes[K],
): MessageOf<R> {
  return resource.codec.write(seen(term, resource)(record))
}

/** Whether something in a field is not what the record has. */
function isDerived({ derived = [''], present }: AnyResource, path: string): boolean {
  if (path === 'meta.qualifiedName') return true

  const isWithin = (one: string, other: string) => `${one}.`.startsWith(other && `${other}.`)
  return present !== undefined && derived.some((one) => isWithin(path, one) || isWithin(one, path))
}

/** Records of the resource with what is derived. */
function seen<R extends ResourceName, K extends RecordKind>(
  { dispatcher, pipeline, whole = pipeline.state }: Term,
  resource: Resource<R, K>,
): (record: RecordTypes[K]) => RecordTypes[K] {
  const sight = {
    state: whole,
    isTenant: whole !== pipeline.state,
    presence: (node: string) => dispatcher.presence(node),
  }

  return (record) => {
    const shown = (resource.present?.(record, sight) ?? record) as RecordTypes[K] & Item
    return { ...shown, meta: { ...shown.meta, qualifiedName: qualifiedNameOf(resource, shown) } }
  }
}

/** The name that means this record whatever other records exist. */
export function qualifiedNameOf({ find, kind }: AnyResource, record: Item): string {
  const { name, tenant } = record.meta
  // Only kinds whose names are unique per node have `find`.
  if (find) return `${(record as RecordTypes['pool']).spec.node}/${name}`
  if (!OWNED_KINDS.has(kind) || name.includes('/')) return name
  return tenant ? qualifiedName(tenant, name) : `/${name}`
}

/** Presents the record that a call wrote, or would write in a dry run, or else the existing one. */
export function presentCommitted<R extends ResourceName, K extends RecordKind>(
  term: Term,
  resource: Resource<R, K>,
  id: string,
  { record }: Pick<Committed, 'record'>,
): MessageOf<R> | undefined {
  const { kind } = resource
  const found = record(kind, id) ?? term.pipeline.state.table(kind).get(id)
  return found && presentRecord(term, resource, found)
}

/** "listVolumes", from "/keelson.v1.VolumeService/ListVolumes". */
function methodOf({ path }: { readonly path: string }): string {
  const name = path.slice(path.lastIndexOf('/') + 1)
  return name.charAt(0).toLowerCase() + name.slice(1)
}
