/**
 * Keeps a volume's voters as they are while only offline nodes may have its latest writes. Adding
 * or removing a voter could then give quorum to stale replicas.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Replica, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasNewerThan } from './newer-data.ts'
import { dataReplicas } from './preconditions.ts'

/** The cause and the way out; undefined if an online replica is current, or none is usable. */
export function whyMembershipFrozen(
  state: StateView,
  volume: Volume,
): { readonly problem: string; readonly remedy: string } | undefined {
  const copies = dataReplicas(volume)
  const offline = copies
    .map(({ node }) => node)
    .filter((node) => !isOnline(state, node) && node !== volume.status.discardingNode)
  const usable = copies.filter(({ node, phase }) => phase === 'Ready' && isOnline(state, node))
  const newerNode = (replica: Replica): string | undefined =>
    replicasNewerThan(state, volume, replica).find(({ node }) => offline.includes(node))?.node
  if (offline.length === 0 || !usable[0] || !usable.every(newerNode)) return undefined
  const [stale, newer] = [usable[0].node, newerNode(usable[0])]
  return {
    problem: `${newer} may have writes that ${stale} lacks`,
    remedy: `bring ${newer} back, or discard those writes: keelson volume attach ${volume.meta.name} --node ${stale} --force`,
  }
}

/** Raises FAILED_PRECONDITION with the reason `breaks-redundancy` unless a voter may be added. */
export function requireCurrentReplica(state: StateView, volume: Volume): void {
  const frozen = whyMembershipFrozen(state, volume)
  if (!frozen) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume.meta.name}" cannot get a new replica: ${frozen.problem}; ${frozen.remedy}`,
    { reason: 'breaks-redundancy' },
  )
}
