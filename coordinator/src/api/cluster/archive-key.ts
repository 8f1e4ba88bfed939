/** The method of ClusterService that reveals the key of the state archive. */
import type { ClusterServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { archiveKeyOf, formatArchiveKey } from '../../store/archive/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

/** Only for those who may take a backup, because the key and an archive show every secret. */
export function archiveKeyHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'revealArchiveKey'> {
  return {
    async revealArchiveKey(_request, context) {
      requireWriteAccess(context)
      return { key: formatArchiveKey(archiveKeyOf(current().pipeline.state)) }
    },
  }
}
