/**
 * Enforces tenant quotas on uploaded files that no image refers to yet. Existing images are counted
 * from the cluster state.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import {
  checksumsInUse,
  fileOwnerOf,
  nearestQuota,
  refuseOverQuota,
  tenantsSharingQuota,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { StoredFile, UploadStore } from '../../store/uploads/index.ts'

const QUOTA = 'storageBytes'
const MAX_PENDING_FILES = 32
/** After this time without a chunk, an upload is removed if its quota is needed. */
const IDLE_MINUTES = 10

/** Raises RESOURCE_EXHAUSTED unless the whole file fits beside the other pending uploads. */
export async function requireUploadQuota(
  state: StateView,
  uploads: UploadStore,
  { id, sizeBytes, tenant }: StoredFile & { readonly tenant: string },
  now: number,
): Promise<void> {
  const uploader = fileOwnerOf(state, tenant)
  // The file of an existing image is already counted.
  const isCounted = [...state.table('image').values()].some(
    ({ meta, spec, status }) =>
      meta.tenant === tenant && spec.sha256 === id && status.fileBytes === sizeBytes,
  )
  if (isCounted) return

  refuseOverQuota(state, tenant, QUOTA, sizeBytes)

  const bound = nearestQuota(state, tenant, QUOTA)
  const sharers = (bound ? tenantsSharingQuota(state, bound.tenant, QUOTA) : [tenant]).map(
    (name) => {
      const owner = fileOwnerOf(state, name)
      const kept = checksumsInUse(state, owner)
      return { files: uploads.of(owner), kept: owner === uploader ? kept.add(id) : kept }
    },
  )

  async function findObstacle(): Promise<string | undefined> {
    const pending: StoredFile[] = []
    for (const { files, kept } of sharers) {
      pending.push(...(await files.list()).filter((file) => !kept.has(file.id)))
    }

    if (pending.length >= MAX_PENDING_FILES) return `${pending.length} other uploads are pending`

    const pendingBytes = pending.reduce((sum, file) => sum + file.sizeBytes, 0)
    if (!bound || pendingBytes + sizeBytes <= bound.left) return undefined
    return `other uploads use ${formatSize(pendingBytes)} of the ${formatSize(bound.left)} left in its storage quota`
  }

  if (!(await findObstacle())) return

  for (const { files, kept } of sharers) await files.sweep(now - IDLE_MINUTES * 60_000, kept)
  const obstacle = await findObstacle()
  if (!obstacle) return
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `tenant "${tenant}" cannot upload ${formatSize(sizeBytes)}: ${obstacle}`,
    {
      reason: 'over-quota',
      details: [`an abandoned upload stops counting after ${IDLE_MINUTES} minutes; try again then`],
    },
  )
}
