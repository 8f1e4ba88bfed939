/** Notices about a volume: resync progress, and why it is degraded. */
import type { Volume } from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import { bytes, countWithNoun, duration, humanizeName } from '../../format.ts'
import { readyCopies, useResync } from './state.tsx'

/** The running resync and its expected end. */
export function ResyncNotice({ of: volume }: { readonly of: Volume }) {
  const resync = useResync(volume)
  const { move, replicas } = volume.status
  if (move?.offline) {
    const progress = replicas.find(({ node }) => node === move.toNode)?.message
    return (
      <p class="note">
        Moving from {move.fromNode} to {move.toNode}
        {progress && `: ${progress}`}. The volume is not replicated, so it is offline until the copy
        is verified.
      </p>
    )
  }

  if (!resync) return null

  const { expectedAt, fromNode, rateBytes, remainingBytes, state, toNode } = resync
  const rate = rateBytes > 0 ? ` at ${bytes(rateBytes)}/s` : ''
  const end = expectedAt === undefined ? '' : `, ends in ${duration(expectedAt - serverNow())}`
  return (
    <p class="note">
      {state === 'Running' ? 'Resyncing' : `Copy ${humanizeName(state).toLowerCase()}`}
      {fromNode && ` from ${fromNode}`} to {toNode}: {bytes(remainingBytes)} left{rate}
      {end}.{volume.status.move && ' The old replica stays until the new one is in sync.'}
    </p>
  )
}

/** Why a volume is degraded, as its nodes report it. */
export function DegradedNotice({ of: volume }: { readonly of: Volume }) {
  const { phase, replicas } = volume.status
  if (phase !== 'Degraded' && phase !== 'Failed') return null

  const reasons = new Set(
    replicas.flatMap(({ message, phase }) => (phase === 'Ready' || !message ? [] : [message])),
  )

  const ready = readyCopies(volume).length
  const canWrite = replicas.some((one) => one.phase === 'Ready' && one.replication?.quorum === true)
  return (
    <p class="note warn">
      {[...reasons].map((reason) => `${reason.charAt(0).toUpperCase()}${reason.slice(1)}. `)}
      {phase === 'Failed' && 'The volume cannot be read or written until a replica is back online.'}
      {phase === 'Degraded' && canWrite && 'Data can be read and written; '}
      {phase === 'Degraded' && `${countWithNoun(ready, 'replica is', 'replicas are')} up to date.`}
    </p>
  )
}
