/**
 * Seals the positions that nodes are given. A node that shows a position which the history lacks
 * stops the whole cluster's decisions, so an agent must not be able to invent one.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Position, SealedPosition } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { lastingKeyOf } from './desired-replication.ts'

/** Every state of the cluster can check the seal, because its key outlives CA rotations. */
export function sealPosition(state: StateView, { sequence, term }: Position): SealedPosition {
  const key = lastingKeyOf(state)
  const seal = createHmac('sha256', key).update(`position/${term}/${sequence}`).digest('base64url')
  return { term, sequence, seal }
}

/** Whether a coordinator of this cluster has issued the position. */
export function isSealed(state: StateView, position: SealedPosition): boolean {
  const given = Buffer.from(position.seal)
  const expected = Buffer.from(sealPosition(state, position).seal)
  return given.length === expected.length && timingSafeEqual(given, expected)
}
