/** Builds the spec of a volume's copy, which stays encrypted unless the user chooses a class. */
import { type CopyMode, copyFields } from '@keelson/shared/copies'
import { type DiskLimits, isDiskful, type Volume, type VolumeSpec } from '@keelson/shared/model'
import { type Draft, poolId, type StateView } from '../../state/index.ts'

/** What a volume has from its class and pools. Backups store this. */
export interface VolumeProtection {
  readonly encrypted: boolean
  readonly limits?: DiskLimits
}

/** A volume counts as encrypted if it has to be, or if all its replicas are. */
export function protectionOf(state: StateView, { spec, status }: Volume): VolumeProtection {
  const limits = state.classes.get(spec.storageClass)?.spec.vmDiskLimits
  const pools = status.replicas
    .filter((one) => isDiskful(one) && one.phase !== 'Deleting')
    .map(({ node, pool }) => state.pools.get(poolId(node, pool)))

  const isInEncryptedPools = pools.length > 0 && pools.every((pool) => pool?.spec.encryption)
  return {
    encrypted: requiresEncryption(state, spec) || isInEncryptedPools,
    ...(limits && { limits }),
  }
}

/** Whether the volume or its class allows only encrypted pools. */
export function requiresEncryption(state: StateView, spec: VolumeSpec): boolean {
  return spec.encrypted === true || state.classes.get(spec.storageClass)?.spec.encrypted === true
}

/** The source of a copy. */
export interface VolumeSource {
  /** With the class, pool, replica count and size that the copy is to have. */
  readonly spec: VolumeSpec
  readonly protection: VolumeProtection
  /** The user has named the class, and so accepts its protection. */
  readonly isClassChosen: boolean
}

/**
 * Call this once a copy is placed. From then on, moves keep it in encrypted pools like any other
 * volume, so it keeps `spec.encrypted` only if its source had that.
 */
export function endEncryptionRequirement(draft: Draft, name: string, source: VolumeSpec): void {
  const volume = draft.get('volume', name)!
  const { encrypted, ...spec } = volume.spec
  if (encrypted && !source.encrypted) draft.put('volume', name, { ...volume, spec })
}

/** The spec with which the copy is placed. */
export function copiedVolumeSpec(
  state: StateView,
  mode: CopyMode,
  { isClassChosen, protection, spec: { encrypted: _, ...spec } }: VolumeSource,
  notes: Set<string>,
  sourceSnapshot = '',
): VolumeSpec {
  const { rules, storageClass } = spec
  const lacksEncryption = protection.encrypted && !requiresEncryption(state, spec)
  if (lacksEncryption && isClassChosen) {
    notes.add(`the source is encrypted, but class "${storageClass}" does not require encryption`)
  }

  if (protection.limits && !state.classes.get(storageClass)?.spec.vmDiskLimits) {
    notes.add("the I/O limits of the source's storage class do not apply")
  }

  const source: VolumeSpec = {
    ...spec,
    ...(rules && { rules: copyFields('PlacementRules', mode, rules, { nodes: [] }) }),
    ...(lacksEncryption && !isClassChosen && { encrypted: true }),
  }

  return copyFields('VolumeSpec', mode, source, { sourceSnapshot })
}
