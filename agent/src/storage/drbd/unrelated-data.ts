/**
 * Decides when a DRBD 8.4 replica that is to give up its data needs empty metadata. Pure.
 *
 * DRBD 8.4 remembers only the last few data generations, and each resync uses one up. A replica
 * that was retired during a move can therefore return as "unrelated data", which
 * `--discard-my-data` does not resolve. Only a replica with empty metadata is then accepted.
 */
import type { RoleInput } from './plan-role.ts'

/** The peer may refuse once because it has not applied its own configuration yet. */
const REFUSALS_BEFORE_RESET = 2

/** Whether the peer is there, and has refused this node although it offered to discard its data. */
export function isRefusedAsUnrelated(input: RoleInput): boolean {
  return isRefusedUnderOrder(input) && (input.record?.discardOffers ?? 0) >= REFUSALS_BEFORE_RESET
}

/**
 * Whether the peer refuses this node while a connected coordinator says that the peer's data is
 * the valid one. A link that the node has had since that order then proves nothing: the peer may
 * have gone through the rest of a move afterward.
 */
export function isRefusedUnderOrder({ config, kernel, profile }: RoleInput): boolean {
  // A primary whose disk has failed refuses old data too, which is then the only data left.
  if (profile.kind !== 'TwoReplicas' || !config.replication.mayReset) return false
  return kernel?.role === 'Secondary' && isTurnedAway(kernel)
}

/** The offers to record for a new one. A node that still waits for its peer repeats the last. */
export function discardOffersAfterNext({ kernel, record }: RoleInput): number {
  return (record?.discardOffers ?? 0) + Number(isTurnedAway(kernel))
}

/** DRBD waits for an absent peer, and gives up only on one that has answered. */
function isTurnedAway(kernel: RoleInput['kernel']): boolean {
  return kernel?.peers.every(({ connection }) => connection === 'StandAlone') ?? false
}
