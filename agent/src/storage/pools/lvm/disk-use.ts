/**
 * Checks whether a disk belongs to a volume group in use. The kernel holds a physical volume only
 * while an active LV lies on it, so LVM is queried.
 */
import { ifFound } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { READ_COMMAND_LIMITS, runLvmTool } from './command.ts'
import { lvmConfiguration } from './filter.ts'
import { createFilterReader, readGroup } from './group.ts'
import type { VolumeGroup } from './report.ts'
import { isTagged } from './tags.ts'

/**
 * Lists the reasons that the volume group on a disk is in use. Returns an empty list if the disk is
 * in no group, or if its group has neither Keelson's tags nor active LVs.
 */
export async function describeGroupUse(runner: CommandRunner, device: string): Promise<string[]> {
  const hostFilter = createFilterReader(runner)
  const configuration = lvmConfiguration(await hostFilter())
  const command = ['pvs', '--noheadings', '--options', 'vg_name', device]
  const groupName = (
    await ifFound(runLvmTool(runner, configuration, command, READ_COMMAND_LIMITS))
  )?.trim()

  const group = groupName ? await readGroup(runner, hostFilter, groupName) : undefined
  return group === undefined ? [] : volumeGroupUses(group)
}

/** Lists the reasons that a volume group is in use: Keelson's tags, or active LVs. Pure. */
export function volumeGroupUses({ name, tags, volumes }: VolumeGroup): string[] {
  return [
    ...(isTagged(tags) ? [`volume group ${name} is a pool of Keelson`] : []),
    ...volumes.flatMap((volume) => {
      if (isTagged(volume.tags)) return [`volume ${name}/${volume.name} is Keelson's`]
      return volume.isActive ? [`volume ${name}/${volume.name} is active`] : []
    }),
  ]
}
