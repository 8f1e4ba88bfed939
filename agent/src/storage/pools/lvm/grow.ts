/** Grows logical volumes online. */
import { assert } from '@keelson/shared/errors'
import { alignUp, formatSize } from '@keelson/shared/model'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { allocateThickVolume, withTemporaryVolume } from './allocate.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { devicePath, zeroDevice } from './device.ts'
import { zeroedName } from './names.ts'
import { sizeTagOf } from './sizes.ts'
import { withSpace } from './trash.ts'
import { enableZeroing } from './zeroing.ts'

/** Grows a volume to at least `sizeBytes`. The added space reads as zeros. */
export async function growVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  item: StoredItem,
  sizeBytes: number,
  options: CallOptions,
): Promise<StoredItem> {
  const { group, thinPool } = contents
  const { volume, marks: tags } = item
  const deviceBytes = alignUp(sizeBytes, group.extentBytes)
  const addedBytes = deviceBytes - volume.sizeBytes

  // Growth within the LV's last extent changes only the size tag.
  if (addedBytes > 0) {
    const purpose = `growing volume ${tags.name} to ${formatSize(sizeBytes)}`
    const neededBytes = thinPool === undefined ? addedBytes : 0
    await enableZeroing(context, contents, options)
    await withSpace(context, pool, contents, { what: purpose, neededBytes }, () =>
      thinPool === undefined
        ? extendWithZeroedExtents(context, pool, contents, item, addedBytes, options)
        : extendThinVolume(context, group.name, volume.name, addedBytes, options),
    )
    context.step('volume grown')
  }

  // LVM rounds sizes up to whole extents, so a tag stores the exact requested size.
  const sizeTag = sizeTagOf(group, sizeBytes)
  await changeVolumeTag(context, contents, item, 'size', sizeTag)
  return {
    ...item,
    marks: { ...tags, size: sizeTag },
    volume: { ...volume, sizeBytes: deviceBytes },
  }
}

/**
 * Sets the LV's tag `keelson.<key>` to `value`, or removes it if `value` is undefined. `marks`
 * holds the LV's current tag values.
 */
export async function changeVolumeTag(
  context: LvmContext,
  { group }: LvmPoolContents,
  { volume, marks }: StoredItem,
  key: 'size' | 'backing',
  value: string | undefined,
): Promise<void> {
  if (marks[key] === value) return

  const tag = (text: string) => `keelson.${key}=${text}`
  const tagArgs = [
    ...(marks[key] === undefined ? [] : ['--deltag', tag(marks[key])]),
    ...(value === undefined ? [] : ['--addtag', tag(value)]),
  ]

  await context.change(group.name, ['lvchange', ...tagArgs, `${group.name}/${volume.name}`])
  context.step('mark changed')
}

function extendThinVolume(
  context: LvmContext,
  group: string,
  name: string,
  addedBytes: number,
  options: CallOptions,
): Promise<void> {
  return context.change(
    group,
    ['lvextend', '--size', `+${addedBytes}b`, `${group}/${name}`],
    options,
  )
}

/**
 * Grows a thick volume by zeroing extents in a temporary LV, then reassigning them. Zeroing after
 * `lvextend` would be unsafe, because the volume's user can access the new space immediately.
 */
async function extendWithZeroedExtents(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  { uid, volume, marks: tags }: StoredItem,
  addedBytes: number,
  options: CallOptions,
): Promise<void> {
  const group = contents.group.name
  const temporaryName = zeroedName(uid)
  await withTemporaryVolume(context, pool, contents, temporaryName, async () => {
    const ownerTags = { pool: tags.pool, cluster: tags.cluster }
    const temporary = { name: temporaryName, marks: ownerTags, deviceBytes: addedBytes }
    await allocateThickVolume(context, group, temporary, options)
    await zeroDevice(
      context,
      devicePath(group, temporaryName),
      { offsetBytes: 0, sizeBytes: addedBytes },
      options,
    )
    context.step('space zeroed')

    const zeroedVolume = (await context.readGroup(group))?.volumes.find(
      (lv) => lv.name === temporaryName,
    )

    const ranges = zeroedVolume?.ranges ?? []

    // Without explicit ranges, lvextend could pick other extents, which may hold old data.
    assert(ranges.length > 0, `LVM does not say where ${group}/${temporaryName} lies`)

    // Free the zeroed extents and give them to the volume, with no other allocation in between.
    await context.changeTogether(group, async (run) => {
      await run(['lvchange', '--activate', 'n', `${group}/${temporaryName}`])
      await run(['lvremove', `${group}/${temporaryName}`])
      const size = ['--size', `+${addedBytes}b`]
      await run(['lvextend', ...size, `${group}/${volume.name}`, ...ranges])
    })
  })
}
