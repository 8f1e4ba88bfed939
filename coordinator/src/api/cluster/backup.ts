/** The method of ClusterService that backs up the store. */

import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import { imageFiles } from '../../kinds/index.ts'
import { storedImages } from '../../store/cluster-backups/index.ts'
import { writeBackup } from '../../store/index.ts'
import type { UploadStore } from '../../store/uploads/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

const BACKUP_PIECE_BYTES = 512 * 1024

/** Streams a backup to an administrator, then records its time. */
export function backupHandlers(
  current: CurrentTerm,
  clock: Clock,
  uploads: UploadStore,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'backupCluster'> {
  return {
    async *backupCluster({ includeImages }, context) {
      const actor = requireWriteAccess(context)
      const { admission, pipeline, store } = current()

      // The file is private (0600, own directory) and goes when the client has it or is gone.
      const directory = await mkdtemp(join(tmpdir(), 'keelson-backup-'))
      try {
        // The recorded time promises that the backup has every earlier change.
        const stamp = admission.stamp(actor)
        await pipeline.settled()

        const images = includeImages ? await storedImages(uploads, imageFiles(pipeline.state)) : []
        const appended = images.map((image) => image.file)
        const info = await writeBackup(store, join(directory, 'backup'), clock, appended)
        await using file = await open(info.path)

        for (;;) {
          const { bytesRead, buffer } = await file.read({
            buffer: Buffer.alloc(BACKUP_PIECE_BYTES),
          })
          if (bytesRead === 0) break

          yield {
            data: buffer.subarray(0, bytesRead),
            resourceVersion: BigInt(info.clusterRevision),
          }
        }

        for (const { read } of images) {
          for await (const data of read()) {
            yield { data: Buffer.from(data), resourceVersion: BigInt(info.clusterRevision) }
          }
        }

        const done = admission.plain('RecordBackup', actor, { revision: info.clusterRevision })

        // The backup is valid even if recording it fails.
        await pipeline.submit({ ...done, stamp }).catch(() => undefined)
      } finally {
        await rm(directory, { recursive: true, force: true })
      }
    },
  }
}
