/** Clients that mirror one kind by list and watch, over a connection that breaks at random. */
import { type ObjectMeta, WatchType } from '@keelson/shared/api'
import { followWatch, listPages } from '@keelson/shared/client'
import {
  contractOf,
  type ListResponse,
  type ResourceName,
  type WatchResponse,
} from '@keelson/shared/contract'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import type { TestCluster } from './cluster.ts'

/** A resource of any kind. */
export interface Item {
  readonly meta: ObjectMeta
  readonly spec?: object
}

/** What a client mirrors. */
export interface Scope {
  readonly resource: ResourceName
  readonly tenant: string
  readonly labelSelector: string
}

/** The connection of all clients. */
export interface Link {
  readonly cluster: TestCluster
  readonly rng: Rng
  readonly signal: AbortSignal
  /** After each message. */
  breakChance: number
  breaks: number
  isDown: boolean
}

/** Resources by qualified name. */
export type Mirror = Map<string, Item>

const RECONNECT_MS = 100

/** Lists in small pages. */
export async function listItems(
  { submit }: TestCluster,
  { labelSelector, resource, tenant }: Scope,
): Promise<{ readonly first: ListResponse; readonly items: Item[] }> {
  const { items, list } = contractOf(resource)
  const fetchPage = (_: number, pageToken: string) =>
    submit(rpcMethodName(list.path), { labelSelector, pageSize: 5, pageToken }, tenant)

  return listPages(
    fetchPage as (...args: [number, string]) => Promise<ListResponse>,
    (page): Item[] => Reflect.get(page, items),
  )
}

async function* open(link: Link, scope: Scope, from: bigint): AsyncGenerator<WatchResponse> {
  const { labelSelector, resource, tenant } = scope
  const lost = new KeelsonError('UNAVAILABLE', 'lost the connection')
  if (link.isDown) throw lost

  const method = rpcMethodName(contractOf(resource).watch.path)
  const request = { labelSelector, resourceVersion: from, includeComputed: true }
  const steps = await link.cluster.submit(method, request, tenant, { signal: link.signal })
  for await (const step of steps as AsyncIterable<WatchResponse>) {
    if (link.isDown) throw lost

    yield step
    if (link.rng.next() >= link.breakChance) continue

    link.breaks++
    throw lost
  }
}

function apply(mirror: Mirror, { resource }: Scope, step: WatchResponse): void {
  const item: Item | undefined = Reflect.get(step, contractOf(resource).item)
  if (item && step.type === WatchType.WATCH_TYPE_DELETED) mirror.delete(item.meta.qualifiedName!)
  else if (item) mirror.set(item.meta.qualifiedName!, item)
}

/** Follows the manual: list, watch from the last version received, list again if told to. */
export async function mirrorByManual(link: Link, scope: Scope, mirror: Mirror): Promise<void> {
  let version: bigint | undefined
  while (!link.signal.aborted) {
    try {
      if (version === undefined) {
        const { first, items } = await listItems(link.cluster, scope)
        mirror.clear()
        for (const item of items) mirror.set(item.meta.qualifiedName!, item)
        version = first.resourceVersion
      }

      for await (const step of open(link, scope, version)) {
        apply(mirror, scope, step)
        version = step.resourceVersion
      }
    } catch (error) {
      if (isCode(error, 'OUT_OF_RANGE')) version = undefined
      else if (isCode(error, 'UNAVAILABLE')) await sleep(link.cluster.clock, RECONNECT_MS)
      else throw error
    }
  }
}

/** Only applies what the watch of the CLI and the Node.js client yields. */
export async function mirrorByLibrary(link: Link, scope: Scope, mirror: Mirror): Promise<void> {
  const { cluster, signal } = link
  // The backoff has jitter, which the seed does not control.
  const clock: Clock = {
    ...cluster.clock,
    after: (_, run) => cluster.clock.after(RECONNECT_MS, run),
  }

  const steps = followWatch({
    open: (from) => open(link, scope, from),
    from: 0n,
    clock,
    signal,
    patient: true,
    onInterruption: () => undefined,
  })

  for await (const step of steps) apply(mirror, scope, step)
}
