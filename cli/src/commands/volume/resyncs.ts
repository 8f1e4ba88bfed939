/** Fetches the progress of a volume's running resyncs. */
import { ReplicationServiceService, type Resync, type Volume } from '@keelson/shared/api'
import type { Session } from '../../verb/index.ts'
import { isCopying } from './links.ts'

/** The copies of a volume that are under way; only asked for if there are any. */
export async function fetchResyncs(session: Session, volume: Volume): Promise<readonly Resync[]> {
  if (!isCopying(volume)) return []

  const client = await session.client()
  const { resyncs } = await client.call(ReplicationServiceService.listResyncs, {})
  return resyncs.filter((resync) => resync.volume === volume.meta?.name)
}
