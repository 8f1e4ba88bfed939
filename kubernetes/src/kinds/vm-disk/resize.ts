/** Expands the volume of a VMDisk and updates its claim. */
import type { Volume } from '@keelson/shared/api'
import { formatSize } from '@keelson/shared/model'
import { quantityOrZero } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { CLAIMS, type Claim } from '../persistent-volume/index.ts'
import { DISK_PREFIX, type VmDisk } from './definition.ts'
import { diskSizeBytes } from './volume.ts'

interface SizedClaim extends Claim {
  readonly spec: Claim['spec'] & {
    readonly resources?: { readonly requests?: { readonly storage?: string } }
  }
  readonly status?: { readonly phase?: string }
}

/** Creates the function that grows a disk's volume and returns the reason for any wait. */
export function createDiskResizer({ api, cluster, objects }: ControllerContext) {
  const claims = objects<SizedClaim>(CLAIMS)

  return async (disk: VmDisk, volume: Volume): Promise<string | undefined> => {
    const sizeBytes = diskSizeBytes(disk)
    const { name, namespace } = disk.metadata
    const key = `${namespace}/${DISK_PREFIX}${name}`
    const claim = claims.all().get(key)
    const asked = quantityOrZero(claim?.spec.resources?.requests?.storage)
    // The claim first: a quota of its namespace may refuse it. Kubernetes grows only what is bound.
    if (claim && asked < Number(sizeBytes)) {
      if (claim.status?.phase !== 'Bound') return 'the disk grows once its claim is bound'

      const storage = `${sizeBytes / 1_024n}Ki`
      await api.patch(CLAIMS, key, { spec: { resources: { requests: { storage } } } })
    }

    if (volume.spec!.sizeBytes < sizeBytes) {
      await cluster.api.volumes.resizeVolume({ name: volume.meta!.name, sizeBytes })
    }

    return volume.status!.actualSizeBytes < sizeBytes
      ? `growing to ${formatSize(Number(sizeBytes))}`
      : undefined
  }
}
