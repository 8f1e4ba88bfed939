/** Estimates the physical space that copies of a volume take in thin pools. */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'

/** The bytes that a thin copy of the volume takes, judging by its replicas. */
export function dataBytesOf({ spec, status }: Volume): number {
  const taken = status.replicas
    .filter((replica) => isDiskful(replica) && replica.phase !== 'Deleting')
    .map(({ allocatedBytes, expectedBytes = 0 }) => Math.max(allocatedBytes, expectedBytes))

  return Math.min(spec.sizeBytes, Math.max(0, ...taken))
}

/** The bytes that a running or planned copy has yet to write to a diskful replica. */
export function incomingBytesOf(volume: Volume, replica: Replica): number {
  const { allocatedBytes, expectedBytes, phase, sizeBytes } = replica
  if (phase === 'Deleting') return 0

  const awaitsCopy = volume.status.temporaryFor !== undefined || sizeBytes === 0
  if (awaitsCopy && expectedBytes !== undefined) return Math.max(0, expectedBytes - allocatedBytes)

  // A moved or added replica is Pending until it has the data of its peers.
  return phase === 'Pending' ? Math.max(0, dataBytesOf(volume) - allocatedBytes) : 0
}
