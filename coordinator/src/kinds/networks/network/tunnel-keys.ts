/**
 * Allocates OVN tunnel keys. Networks and routers share one range, and a key is reused only after
 * every node has confirmed its removal.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { StateView } from '../../../state/index.ts'

/** OVN's numbers end here. */
const LAST_KEY = 2 ** 24 - 1
/** OVN has one more, which agents use for the SSH relay. */
const LAST_PORT_KEY = 32_766

/** The lowest free keys, or the requested one; ALREADY_EXISTS if that is taken. */
export function allocateTunnelKeys(
  state: StateView,
  count: number,
  requestedKey = 0,
): readonly number[] {
  const taken = new Map<number, string>()
  for (const { key, meta } of state.table('network').values()) {
    taken.set(key, `network "${meta.name}"`)
  }

  for (const { joinKey, key, meta } of state.table('router').values()) {
    for (const one of [key, joinKey]) taken.set(one, `router "${meta.name}"`)
  }

  if (requestedKey === 0) return lowestFreeKeys(taken, { last: LAST_KEY, count, what: 'segment' })

  const owner = taken.get(requestedKey)
  if (owner === undefined) return [requestedKey]
  throw new KeelsonError('ALREADY_EXISTS', `segment ${requestedKey} belongs to ${owner}`)
}

/** The lowest numbers that are not taken; RESOURCE_EXHAUSTED if there are not so many. */
export function lowestFreeKeys(
  taken: ReadonlyMap<number, string>,
  { count, last, what }: { readonly last: number; readonly count: number; readonly what: string },
): readonly number[] {
  const free: number[] = []
  for (let key = 1; key <= last && free.length < count; key++) {
    if (!taken.has(key)) free.push(key)
  }

  if (free.length === count) return free
  throw new KeelsonError('RESOURCE_EXHAUSTED', `no ${what} is left: all ${last} are taken`)
}

/**
 * The number of a port after `previous` that is not taken, from 1 again after the last one: what
 * was given back rests as long as it can. RESOURCE_EXHAUSTED if the network is full.
 */
export function nextPortKey(network: string, taken: ReadonlySet<number>, previous: number): number {
  for (let step = 0; step < LAST_PORT_KEY; step++) {
    const key = ((previous + step) % LAST_PORT_KEY) + 1
    if (!taken.has(key)) return key
  }

  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `network "${network}" has reached the limit of ${LAST_PORT_KEY} ports`,
  )
}
