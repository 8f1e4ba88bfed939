/** The flag and the display of the nodes that may attach a class's volumes. */
import { type StorageClassSpec, VolumeAccess } from '@keelson/shared/api'
import { choice } from '../../verb/index.ts'

const VALUES = {
  local: VolumeAccess.VOLUME_ACCESS_LOCAL,
  remote: VolumeAccess.VOLUME_ACCESS_REMOTE,
} as const

/** `--access`. */
export const accessFlag = choice(
  ['local', 'remote'],
  'local (the default): only nodes with a replica use a volume; remote: other nodes do too, ' +
    'which needs DRBD 9.2.19 or 9.3.3, and all replicas for a failover',
)

/** The flag's value in the API. */
export function accessValue(flag: keyof typeof VALUES | undefined): VolumeAccess | undefined {
  return flag && VALUES[flag]
}

/** The access of a class, with its meaning. */
export function accessText(spec: StorageClassSpec | undefined): string {
  return spec?.access === VALUES.remote
    ? 'remote (also on nodes without a replica; their failover needs all replicas)'
    : 'local (only on nodes with a replica)'
}
