/** Fetches the progress of a volume's running resyncs. */
import { ReplicationServiceService, type Resync, type Volume } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'
import { isCopying } from './links.ts'

/** The copies of a volume that are under way; only asked for if there are any. */
export async function fetchResyncs(session: Session, volume: Volume): Promise<readonly Resync[]> {
  if (!isCopying(volume)) return []

  const client = await session.client()
  try {
    const { resyncs } = await client.call(ReplicationServiceService.listResyncs, {})
    return resyncs.filter((resync) => resync.volume === volume.meta?.name)
  } catch (error) {
    // An older coordinator has no queue; the volume is worth showing without its pace.
    if (isCode(error, 'UNIMPLEMENTED')) return []
    throw error
  }
}
