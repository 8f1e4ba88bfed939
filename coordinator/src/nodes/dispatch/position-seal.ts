/**
 * Seals the positions that nodes are given. A node that shows a position which the history lacks
 * stops the whole cluster's decisions, so an agent must not be able to invent one.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Position, SealedPosition } from '@keelson/shared/model'
import { listRevocations, type Revocation } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { lastingKeyOf } from './desired-replication.ts'

/** Every state of the cluster can check the seal, because its key outlives CA rotations. */
export function sealPosition(state: StateView, { sequence, term }: Position): SealedPosition {
  return { term, sequence, seal: sealOf(state, `position/${term}/${sequence}`) }
}

/** The position of a desired state, with the revocations that its node is to remember. */
export function sealWithRevocations(state: StateView, position: Position): SealedPosition {
  const sealed = sealPosition(state, position)
  const revocations = listRevocations(state)
  if (revocations.length === 0) return sealed

  const json = JSON.stringify(revocations)
  return { ...sealed, revocations: `${sealOf(state, `revocations/${json}`)} ${json}` }
}

/** Whether a coordinator of this cluster has issued the position. */
export function isSealed(state: StateView, position: SealedPosition): boolean {
  return isSameSeal(position.seal, sealPosition(state, position).seal)
}

/** The revocations that a node remembers; none unless a coordinator has sealed them. */
export function readRevocations(
  state: StateView,
  position: SealedPosition | undefined,
): readonly Revocation[] {
  const [seal = '', json] = position?.revocations?.split(' ') ?? []
  return json && isSameSeal(seal, sealOf(state, `revocations/${json}`)) ? JSON.parse(json) : []
}

function sealOf(state: StateView, text: string): string {
  return createHmac('sha256', lastingKeyOf(state)).update(text).digest('base64url')
}

function isSameSeal(givenText: string, expectedText: string): boolean {
  const [given, expected] = [Buffer.from(givenText), Buffer.from(expectedText)]
  return given.length === expected.length && timingSafeEqual(given, expected)
}
