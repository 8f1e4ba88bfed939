/** Notices about a volume: resync progress, sole copies, and why it is degraded. */
import {
  describeRetiredNode,
  describeSoleCopy,
  isDiskful,
  isRetired,
  unreachedSoleCopy,
  type Volume,
} from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import { ago, bytes, countWithNoun, duration, humanizeName } from '../../format.ts'
import { isWaiting, readyCopies, useResync } from './state.tsx'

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
  const isAlone = (node: string): boolean =>
    volume.status.soleCopies?.some((copy) => copy.node === node && copy.stage === 'Alone') ?? false

  const canWrite =
    !isWaiting(volume) &&
    readyCopies(volume).some((one) => one.replication?.quorum || isAlone(one.node))

  const stale = replicas.filter(
    (one) =>
      isDiskful(one) &&
      one.phase === 'Ready' &&
      unreachedSoleCopy(volume.status.soleCopies ?? [], one),
  )

  return (
    <p class="note warn">
      {[...reasons].map((reason) => `${reason.charAt(0).toUpperCase()}${reason.slice(1)}. `)}
      {phase === 'Failed' && 'The volume cannot be read or written until a replica is back online.'}
      {phase === 'Degraded' && canWrite && 'Data can be read and written; '}
      {phase === 'Degraded' && `${countWithNoun(ready, 'replica is', 'replicas are')} up to date.`}
      {stale.length > 0 &&
        ` The data on ${stale.map(({ node }) => node).join(', ')} may lack writes.`}
    </p>
  )
}

/** The nodes that may have writes which other replicas lack, and the replicas that have left. */
export function SafetyNotices({ of: volume }: { readonly of: Volume }) {
  const { replicas, retiredNodes = [], soleCopies = [] } = volume.status
  const isKept = (node: string): boolean =>
    replicas.some((replica) => replica.node === node && isRetired(volume, replica))

  // The only replica of a volume is its sole copy anyway.
  const isSingle = volume.spec.replicas === 1 && replicas.filter(isDiskful).length < 2
  return (
    <>
      {(isSingle ? [] : soleCopies).map((copy) => (
        <p key={copy.node} class="note warn">
          {copy.remote && copy.node !== '' ? 'Remote writer' : 'Sole copy'}, recorded{' '}
          {ago(copy.grantedAt)}: {describeSoleCopy(copy, copy.stage === 'Alone')}.
        </p>
      ))}
      {retiredNodes.map((node) => (
        <p key={node} class="note">
          Retired replica: {describeRetiredNode(node, isKept(node))}.
        </p>
      ))}
    </>
  )
}
