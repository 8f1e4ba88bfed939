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

/** Grows a volume's device so that `sizeBytes` fit in; what is added reads as zeros. */
export async function growVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  item: StoredItem,
  sizeBytes: number,
  options: CallOptions,
): Promise<StoredItem> {
  const { group, thinPool } = contents
  const { volume, marks } = item
  const deviceBytes = alignUp(sizeBytes, group.extentBytes)
  const addedBytes = deviceBytes - volume.sizeBytes
  if (addedBytes > 0) {
    const what = `growing volume ${marks.name} to ${formatSize(sizeBytes)}`
    const neededBytes = thinPool === undefined ? addedBytes : 0
    await enableZeroing(context, contents, options)
    await withSpace(context, pool, contents, { what, neededBytes }, () =>
      thinPool === undefined
        ? addZeros(context, pool, contents, item, addedBytes, options)
        : extend(context, group.name, volume.name, addedBytes, options),
    )
    context.step('volume grown')
  }

  const size = sizeTagOf(group, sizeBytes)
  await changeVolumeTag(context, contents, item, 'size', size)
  return { ...item, marks: { ...marks, size }, volume: { ...volume, sizeBytes: deviceBytes } }
}

/** Sets or removes one tag of a volume. */
export async function changeVolumeTag(
  context: LvmContext,
  { group }: LvmPoolContents,
  { volume, marks }: StoredItem,
  key: 'size' | 'backing',
  value: string | undefined,
): Promise<void> {
  if (marks[key] === value) return

  const tag = (text: string) => `keelson.${key}=${text}`
  const change = [
    ...(marks[key] === undefined ? [] : ['--deltag', tag(marks[key])]),
    ...(value === undefined ? [] : ['--addtag', tag(value)]),
  ]

  await context.change(group.name, ['lvchange', ...change, `${group.name}/${volume.name}`])
  context.step('mark changed')
}

function extend(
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
 * Gives a volume space that was zeroed before. Its user sees the new end at once and may write
 * there at once, so there is no moment at which it could be zeroed afterwards.
 */
async function addZeros(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  { uid, volume, marks }: StoredItem,
  addedBytes: number,
  options: CallOptions,
): Promise<void> {
  const group = contents.group.name
  const name = zeroedName(uid)
  await withTemporaryVolume(context, pool, contents, name, async () => {
    const spare = { name, marks: { pool: marks.pool, cluster: marks.cluster } }
    await allocateThickVolume(context, group, { ...spare, deviceBytes: addedBytes }, options)
    await zeroDevice(
      context,
      devicePath(group, name),
      { offsetBytes: 0, sizeBytes: addedBytes },
      options,
    )
    context.step('space zeroed')

    const spareNow = (await context.readGroup(group))?.volumes.find((one) => one.name === name)
    const ranges = spareNow?.ranges ?? []

    // Without them LVM would take any space, with old data on it.
    assert(ranges.length > 0, `LVM does not say where ${group}/${name} lies`)
    await context.changeTogether(group, async (run) => {
      await run(['lvchange', '--activate', 'n', `${group}/${name}`])
      await run(['lvremove', `${group}/${name}`])
      const size = ['--size', `+${addedBytes}b`]
      await run(['lvextend', ...size, `${group}/${volume.name}`, ...ranges])
    })
  })
}
