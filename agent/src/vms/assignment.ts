/**
 * What the document says of a machine beside what it should be: whether its guest changes hosts. An
 * agent that does not know of this is told to run it where it is, and not where it goes.
 */
import { isIP } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import type { Neighbour } from '../connection/peers/index.ts'

/** Where a guest comes from or goes. */
export type MoveOrder =
  /** It runs here, and is to go on at `peer`. It is never started here. */
  | { readonly role: 'Leaves'; readonly peer: Neighbour; readonly id: string }
  /** It comes from `peer`, to this address. It is never started here. */
  | {
      readonly role: 'Arrives'
      readonly peer: Neighbour
      readonly address: string
      /** When its guest was started, in epoch milliseconds. */
      readonly startedAt?: number
      /** Until when both hosts may use its volumes, in epoch milliseconds; absent for ever. */
      readonly until?: number
    }
  /** `peer` may still have it: it stays if it is here, and is not started before that has ended. */
  | { readonly role: 'Waits'; readonly peer: Pick<Neighbour, 'node'> }

/** How far a guest is that leaves. */
export interface Journey {
  /** "Lost" if neither host has its guest. */
  readonly is: 'UnderWay' | 'Arrived' | 'GivenUp' | 'Lost'
  readonly message: string
}

/** What a host says that is ready for a guest. */
export interface Readiness {
  /** Sizes of the machine's volumes there, by name; absent from agents that do not tell. */
  readonly sizesBytes?: Readonly<Record<string, number>>
}

/** Reads it from the spec of an item; undefined if there is none. Raises INVALID_ARGUMENT. */
export function readMoveOrder(spec: object): MoveOrder | undefined {
  const { move } = spec as { readonly move?: unknown }
  if (move === undefined) return undefined
  const { address, id, peer, role, startedAt, until } = Object(move)
  const { address: at, node, uid } = Object(peer)
  const isNamed = typeof node === 'string' && node !== ''
  if (role === 'Waits' && isNamed) return { role, peer: { node } }
  const isPlace = isNamed && typeof uid === 'string' && isAddress(at)
  const place = { node, uid, address: at }
  if (role === 'Leaves' && isPlace && typeof id === 'string') return { role, peer: place, id }
  const times = {
    ...(Number.isSafeInteger(startedAt) && { startedAt }),
    ...(Number.isSafeInteger(until) && { until }),
  }
  if (role === 'Arrives' && isPlace && isAddress(address))
    return { role, peer: place, address, ...times }
  throw new KeelsonError('INVALID_ARGUMENT', `VM refused: move ${JSON.stringify(move)} is wrong`)
}

/** Empty for a host that has not said one: nobody gets there before it does. */
function isAddress(value: unknown): value is string {
  return value === '' || (typeof value === 'string' && isIP(value) > 0)
}
