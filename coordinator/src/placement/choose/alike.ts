/**
 * Which requests are priced alike. Arrays are the same if they are the same object: callers hand
 * over masks, domains and preferences that they do not change afterwards.
 */
import type { MachineRequest, VolumeRequest } from '../fleet/index.ts'

/** The machines, without their volumes. */
export function areMachinesAlike(a: MachineRequest, b: MachineRequest): boolean {
  if (a.amounts.length !== b.amounts.length) return false
  for (let i = 0; i < a.amounts.length; i++) {
    const { amount, column } = a.amounts[i]!
    if (amount !== b.amounts[i]!.amount || column !== b.amounts[i]!.column) return false
  }
  return a.standby === b.standby && a.hosts === b.hosts && a.preference === b.preference
}

/** One replica of each: spread rules and the number of replicas do not matter for prices. */
export function areReplicasAlike(a: VolumeRequest, b: VolumeRequest): boolean {
  return a.sizeBytes === b.sizeBytes && a.pools === b.pools && a.preference === b.preference
}

/** How many replicas they have, and how those stand to each other. */
export function areSpreadsAlike(a: VolumeRequest, b: VolumeRequest): boolean {
  if (a.replicas !== b.replicas || a.spread.length !== b.spread.length) return false
  return a.spread.every(({ domains, maximumPerDomain, mode }, index) => {
    const other = b.spread[index]!
    return (
      domains === other.domains &&
      mode === other.mode &&
      maximumPerDomain === other.maximumPerDomain
    )
  })
}

/** All of these. */
export function areShapesAlike(a: MachineRequest, b: MachineRequest): boolean {
  if (!areMachinesAlike(a, b) || a.volumes.length !== b.volumes.length) return false
  return a.volumes.every(
    (one, index) =>
      areReplicasAlike(one, b.volumes[index]!) && areSpreadsAlike(one, b.volumes[index]!),
  )
}
