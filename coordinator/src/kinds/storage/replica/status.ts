/** Reads and changes single fields of a volume's status. */
import type { Replica, Volume, VolumeStatus } from '@keelson/shared/model'

/** The volume's replica or diskless client on a node. */
export function findReplica({ status }: Volume, node: string): Replica | undefined {
  return status.replicas.find((replica) => replica.node === node)
}

/** Merges changes into the volume's status. A field that is set to undefined is removed. */
export function withStatus(
  volume: Volume,
  changes: { readonly [K in keyof VolumeStatus]?: VolumeStatus[K] | undefined },
): Volume {
  const merged: Record<string, unknown> = { ...volume.status, ...changes }

  const status: Record<string, unknown> = {}
  for (const field in merged) {
    if (merged[field] !== undefined) status[field] = merged[field]
  }

  return { ...volume, status: status as unknown as VolumeStatus }
}

/** An empty list is stored as an absent field. */
export function unlessEmpty<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length > 0 ? list : undefined
}
