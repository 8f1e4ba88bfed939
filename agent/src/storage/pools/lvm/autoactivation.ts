/**
 * Keeps the host from activating a pool at boot. Talos would read the guests' partition tables, and
 * could take a guest's EPHEMERAL partition for its own. LVM's activation skip flag is stored in the
 * volume group, so it survives a reinstallation, and older LVM versions know it too.
 */
import type { CallOptions } from '../driver.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'

/** Options of `lvcreate` for a volume that is active now, but not after a boot. */
export const NO_AUTOACTIVATION: readonly string[] = [
  '--setactivationskip',
  'y',
  '--ignoreactivationskip',
]

/** LVM rewrites the metadata for each volume, and blocks the group until the command ends. */
const VOLUMES_PER_COMMAND = 16

/**
 * The `group/name` paths of the pool's LVs that lack the activation skip flag, so that the host
 * would activate and scan them at boot. Includes the thin pool itself, whose data device can begin
 * with a guest's partition table.
 */
function autoactivatedPaths({
  group,
  snapshots,
  thinPool,
  trash,
  volumes,
}: LvmPoolContents): string[] {
  // LVM refuses to change a group with a missing disk, so the flag could not be set anyway.
  if (group.missingDiskCount > 0) return []

  const logicalVolumes = [...volumes, ...snapshots, ...trash].map(({ volume }) => volume)
  return logicalVolumes
    .concat(thinPool ?? [])
    .filter(({ skipsActivation }) => !skipsActivation)
    .map(({ name }) => `${group.name}/${name}`)
}

/** The `PoolState.repair` message if `disableAutoactivation` is needed. */
export function describeAutoactivationRepair(contents: LvmPoolContents): string | undefined {
  return autoactivatedPaths(contents).length > 0 ? 'the host would activate it at boot' : undefined
}

/** Sets the activation skip flag on the pool's LVs. Safe while they are in use. */
export async function disableAutoactivation(
  context: LvmContext,
  contents: LvmPoolContents,
  options: CallOptions,
): Promise<void> {
  const paths = autoactivatedPaths(contents)
  while (paths.length > 0) {
    const command = [
      'lvchange',
      '--setactivationskip',
      'y',
      ...paths.splice(0, VOLUMES_PER_COMMAND),
    ]

    await context.change(contents.group.name, command, options)
    context.step('autoactivation disabled')
  }
}
