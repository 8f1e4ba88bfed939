/** The flags that say which features a Talos node is prepared for. */
import type { StoragePoolKind } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { hasDisklessClients, type TalosRole, type TalosVersion } from '../../talos/index.ts'
import { choices, type Session, text, toggle } from '../../verb/index.ts'
import { readBundle } from '../bundle/options.ts'
import { POOL_KINDS } from '../pool/kind.ts'

export const featureFlags = {
  kind: choices(POOL_KINDS, 'pool kinds that the node will use'),
  replicated: toggle('enable DRBD replication'),
  withCoordinator: toggle('prepare the node to run a coordinator too'),
  bundle: text('name', 'prepare the node for this bundle or bundle file', { complete: 'file' }),
} as const

interface FeatureValues {
  readonly kind: readonly StoragePoolKind[]
  readonly replicated: boolean
  readonly withCoordinator?: boolean
  readonly bundle?: string | undefined
}

/** Throws INVALID_ARGUMENT without a pool kind. */
export async function readFeatures(session: Session, flags: FeatureValues): Promise<TalosRole> {
  const { kind: kinds, replicated, withCoordinator: coordinator = false } = flags
  if (kinds.length === 0) {
    throw usageError('--kind is required', `choose one or more of ${POOL_KINDS.join(', ')}`)
  }

  const bundle = flags.bundle === undefined ? undefined : await readBundle(session, flags.bundle)
  return { kinds, replicated, coordinator, components: [...(bundle?.components.keys() ?? [])] }
}

/** Warns if the version's DRBD restricts placement. */
export function warnOfOldDrbd({ progress }: Session, role: TalosRole, version: TalosVersion): void {
  if (!role.replicated || hasDisklessClients(version)) return

  progress.warn(
    `on Talos ${version.tag}, pods and VMs run only where their volumes have a replica; v1.13.7 lifts this limit`,
  )
}
