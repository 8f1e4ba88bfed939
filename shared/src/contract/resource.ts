/**
 * Looks up a resource's API service by name. All have the same standard methods and fields, so
 * servers and clients can be generic; `resource.test.ts` enforces this.
 */
import * as api from '../api/index.ts'
import type { ServiceMethods, StreamMethod, UnaryMethod } from '../grpc/index.ts'

type Api = typeof api
type Served<S> = S extends `${infer R}ServiceService` ? R : never

/** Messages that have a service of their own: "StorageClass". */
export type ResourceName = Served<keyof Api> & keyof Api

/** The message of that name. */
export type MessageOf<R extends ResourceName> = Api[R] extends api.MessageFns<infer M> ? M : never

/** The service of that name. */
export type ServiceOf<R extends ResourceName> = Api[`${R}ServiceService`]

/** Filter and page of any listing. */
export interface ListRequest {
  readonly labelSelector: string
  readonly nameFilter: string
  readonly pageSize: number
  readonly pageToken: string
  readonly where: readonly string[]
  readonly orderBy: string
  readonly skip: number
  readonly countTotal: boolean
  /** Only lists of VMs have it. */
  readonly matchDisplayName?: boolean | undefined
}

/** A page of any listing; its list is in the field `items` of the resource. */
export interface ListResponse {
  readonly nextPageToken: string
  readonly resourceVersion: bigint
  /** Absent unless it was asked for. */
  readonly totalSize?: number | undefined
}

/** A step of any watch; what changed is in the field `item` of the resource. */
export interface WatchResponse {
  readonly type: api.WatchType
  readonly resourceVersion: bigint
}

/** What the contract has for a resource. */
export interface ResourceContract {
  /** Its own message. */
  readonly message: api.MessageFns<object>
  readonly service: ServiceMethods
  /** Field with one: "storageClass". */
  readonly item: string
  /** Field with many: "storageClasses". */
  readonly items: string
  readonly list: UnaryMethod<ListRequest, ListResponse>
  readonly get: UnaryMethod<{ readonly name: string }, object>
  readonly watch: StreamMethod<
    { readonly labelSelector: string; readonly resourceVersion: bigint },
    WatchResponse
  >
  /** Absent for what comes to be by itself. */
  readonly create: UnaryMethod<object, object> | undefined
  /** Absent for what is changed by methods of its own, or never. */
  readonly update: UnaryMethod<object, object> | undefined
  /** Absent for what users cannot delete. */
  readonly remove:
    | UnaryMethod<{ readonly name: string; readonly dryRun: boolean }, object>
    | undefined
}

const GENERATED: Readonly<Record<string, unknown>> = api

/** What the contract has for a resource. */
export function contractOf(resource: ResourceName): ResourceContract {
  const service = GENERATED[`${resource}ServiceService`] as ServiceMethods
  const plural = pluralOf(resource)
  return {
    service,
    message: GENERATED[resource] as api.MessageFns<object>,
    item: small(resource),
    items: small(plural),
    list: service[`list${plural}`] as ResourceContract['list'],
    get: service[`get${resource}`] as ResourceContract['get'],
    watch: service[`watch${plural}`] as ResourceContract['watch'],
    create: service[`create${resource}`] as ResourceContract['create'],
    update: service[`update${resource}`] as ResourceContract['update'],
    remove: service[`delete${resource}`] as ResourceContract['remove'],
  }
}

/** "StorageClasses", as in the names of methods. */
function pluralOf(resource: string): string {
  return /(s|x|ch|sh)$/.test(resource) ? `${resource}es` : `${resource}s`
}

function small(name: string): string {
  return name.charAt(0).toLowerCase() + name.slice(1)
}
