/**
 * Decides whether to replace a live migration that Keelson did not start with one to a node that
 * the coordinator chooses. KubeVirt starts such migrations after an upgrade or for hotplug, and
 * users with virtctl.
 */
import { isManagedByKeelson } from '../published/index.ts'
import type { Migration } from './objects.ts'

/** The node label by which a migration names its target. */
export const HOSTNAME_LABEL = 'kubernetes.io/hostname'
/** KubeVirt recreates such a migration as soon as it is deleted. */
const EVACUATION = 'kubevirt.io/evacuationMigration'
const WITHOUT_TARGET = ['', 'Pending', 'Scheduling']

/**
 * Whether to replace a migration with one to a node that the coordinator chooses. Its target pod
 * has the VM's former affinity, which may admit no other node. One that has found a node, or asks
 * for more than a replacement would do, is left to KubeVirt.
 */
export function isMigrationReplaceable(migration: Migration): boolean {
  const { metadata, spec, status } = migration
  return (
    !isManagedByKeelson(migration) &&
    !metadata.deletionTimestamp &&
    WITHOUT_TARGET.includes(status?.phase ?? '') &&
    metadata.annotations?.[EVACUATION] === undefined &&
    !spec.sendTo &&
    !spec.receive &&
    Object.keys(spec.addedNodeSelector ?? {}).every((label) => label === HOSTNAME_LABEL)
  )
}
