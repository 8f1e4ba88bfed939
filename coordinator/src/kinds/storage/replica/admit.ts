/** Validates and normalizes the spec of a volume. */
import type { VolumeSpec } from '@keelson/shared/model'
import { alignUp, formatSize, VOLUME_ALIGNMENT_BYTES } from '@keelson/shared/model'
import { refuseInvalid } from '../../common/refuse.ts'
import { admitPlacementRules, admitReplicaRules, isUnconstrained } from '../../common/rules.ts'

/** Smallest volume: one aligned block would be legal, but no file system fits below this. */
const MINIMUM_VOLUME_BYTES = 1024 * 1024
/** 1 PiB, the largest device that DRBD supports. */
const MAXIMUM_VOLUME_BYTES = 2 ** 50
const MAXIMUM_REPLICAS = 8

/** The aligned, canonical spec, so that equivalent requests are equal. Raises INVALID_ARGUMENT. */
export function admitVolumeSpec(spec: VolumeSpec, path = 'spec'): VolumeSpec {
  if (spec.sourceSnapshot !== '') {
    refuseInvalid('source_snapshot is set by RestoreSnapshot, not by CreateVolume')
  }

  const { deletionProtection, encrypted, replicaRules, rules, tieBreakerMode, ...others } = spec
  const admittedRules = rules && admitPlacementRules(rules, `${path}.rules`)

  // Optional fields with their default value are left out. A replica count of 0 stands for the
  // default of the storage class.
  return {
    ...others,
    sizeBytes: checkSize(spec.sizeBytes),
    replicas: spec.replicas === 0 ? 0 : checkReplicas(spec.replicas),
    nodes: [...new Set(spec.nodes)].sort(),
    ...(admittedRules && !isUnconstrained(admittedRules) && { rules: admittedRules }),
    ...(replicaRules && {
      replicaRules: admitReplicaRules(replicaRules, `${path}.replica_rules`),
    }),
    ...(deletionProtection && { deletionProtection }),
    ...(encrypted && { encrypted }),
    ...(tieBreakerMode === 'Never' && { tieBreakerMode }),
  }
}

/** Rounds a size up to whole blocks. Raises INVALID_ARGUMENT if it is outside the limits. */
export function checkSize(sizeBytes: number): number {
  if (sizeBytes <= 0) refuseInvalid(`size ${sizeBytes} is not positive`)

  if (sizeBytes < MINIMUM_VOLUME_BYTES) {
    refuseInvalid(
      `size ${sizeBytes} bytes is below the smallest volume, ${formatSize(MINIMUM_VOLUME_BYTES)}`,
    )
  }

  if (sizeBytes > MAXIMUM_VOLUME_BYTES) {
    refuseInvalid(
      `size ${formatSize(sizeBytes)} is above the largest volume, ${formatSize(MAXIMUM_VOLUME_BYTES)}`,
    )
  }

  return alignUp(sizeBytes, VOLUME_ALIGNMENT_BYTES)
}

/** Returns the replica count, or raises INVALID_ARGUMENT if it is above the maximum. */
export function checkReplicas(replicas: number): number {
  if (replicas <= MAXIMUM_REPLICAS) return replicas

  refuseInvalid(`${replicas} replicas requested, at most ${MAXIMUM_REPLICAS} are possible`)
}
