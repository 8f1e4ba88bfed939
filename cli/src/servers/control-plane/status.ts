/** Reads the cluster status while coordinators restart. */
import { ClusterServiceService, type ClusterStatus } from '@keelson/shared/api'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { requireResponseField } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { waitFor } from '../host/index.ts'

/** The status, from the leader. */
export async function readStatus(session: Session): Promise<ClusterStatus> {
  const client = await session.client()
  const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
  return requireResponseField(status, 'status')
}

/** Within `waitFor`: makes an API call that finds no leader count as a failed attempt. */
export function orRetry<T>(call: Promise<T>): Promise<T> {
  return call.catch((error) => {
    if (!isCode(error, 'UNAVAILABLE') && !isCode(error, 'DEADLINE_EXCEEDED')) throw error
    throw new KeelsonError('UNKNOWN', 'no leader', { details: [errorChain(error)] })
  })
}

/** Waits for a leader whose status satisfies `isReached`. */
export function untilStatus(
  session: Session,
  what: string,
  isReached: (status: ClusterStatus) => boolean = () => true,
): Promise<ClusterStatus> {
  return waitFor(session, what, async () => {
    const status = await orRetry(readStatus(session))
    return status.leader !== '' && isReached(status) && status
  })
}
