/**
 * Allocates thick and thin logical volumes. One that must be filled or zeroed has a temporary name
 * until it is complete.
 */
import type { CallOptions, PoolConfig } from '../driver.ts'
import { NO_AUTOACTIVATION } from './autoactivation.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { devicePath } from './device.ts'
import { temporaryVolumeName } from './names.ts'
import type { LogicalVolume } from './report.ts'
import { addTags, type LvmTags, tagsOf } from './tags.ts'
import { destroyLogicalVolumes } from './trash.ts'

/** What a new logical volume is called and marked. */
export interface NewVolume {
  readonly name: string
  readonly marks: LvmTags
  /** Whole extents. */
  readonly deviceBytes: number
}

/** Options of `lvcreate` that no volume goes without. */
function identity({ name, marks }: Pick<NewVolume, 'name' | 'marks'>): string[] {
  return ['--name', name, ...addTags(marks)]
}

/** Creates a thick volume without zeroing it. */
export async function allocateThickVolume(
  context: LvmContext,
  group: string,
  volume: NewVolume,
  options: CallOptions,
): Promise<void> {
  // Old signatures would confuse the device's next user, so they are always wiped.
  const clean = ['--yes', '--wipesignatures', 'y', '--zero', 'y']
  const size = ['--size', `${volume.deviceBytes}b`]
  const line = ['lvcreate', ...clean, ...NO_AUTOACTIVATION, ...identity(volume), ...size, group]
  await context.change(group, line, options)
  context.step('space allocated')
}

/** Makes a thin volume of zeros. */
export async function createThinVolume(
  context: LvmContext,
  { group, thinPool }: LvmPoolContents,
  volume: NewVolume,
  options: CallOptions,
): Promise<void> {
  const size = ['--virtualsize', `${volume.deviceBytes}b`, '--thinpool', thinPool?.name ?? '']
  const line = ['lvcreate', '--yes', ...NO_AUTOACTIVATION, ...identity(volume), ...size, group.name]
  await context.change(group.name, line, options)
  context.step('thin volume created')
}

/** Makes a thin volume that shares its blocks with another; one to keep stays inactive. */
export async function createThinSnapshot(
  context: LvmContext,
  { group }: LvmPoolContents,
  origin: LogicalVolume,
  volume: Omit<NewVolume, 'deviceBytes'> & { readonly isActive: boolean },
  options: CallOptions,
): Promise<void> {
  const activation = volume.isActive
    ? [...NO_AUTOACTIVATION, '--activate', 'y']
    : ['--setactivationskip', 'y', '--activate', 'n']

  const line = ['lvcreate', '--yes', '--snapshot', ...activation, ...identity(volume)]
  const kept = { name: volume.name, tags: tagsOf(volume.marks), origin: origin.name }
  const adds = { ...origin, ...kept, isActive: false, skipsActivation: true, dataShare: undefined }
  const call = volume.isActive ? options : { ...options, adds }
  await context.change(group.name, [...line, `${group.name}/${origin.name}`], call)
  context.step('blocks shared')
}

/**
 * Makes a volume that owns its space, lets `fill` write it, and only then gives it its name. While
 * it works `reclaim` leaves the unfinished volume alone; afterwards nothing is left of a failure.
 */
export async function createFilledVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  volume: NewVolume & { readonly isActive: boolean },
  fill: (path: string) => Promise<void>,
  options: CallOptions,
): Promise<void> {
  const group = contents.group.name
  const name = temporaryVolumeName(volume.name)
  await withTemporaryVolume(context, pool, contents, name, async () => {
    await allocateThickVolume(context, group, { ...volume, name }, options)
    await fill(devicePath(group, name))
    context.step('volume filled')
    await context.changeTogether(group, async (run) => {
      // Two active devices with one file system on them confuse everything that looks for it.
      if (!volume.isActive) await run(['lvchange', '--activate', 'n', `${group}/${name}`])

      await run(['lvrename', group, name, volume.name])
    })
    context.step('volume in place')
  })
}

/**
 * Works on an unfinished volume. Removes leftovers of a crash first, and cleans up after a failure.
 */
export async function withTemporaryVolume<T>(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  name: string,
  work: () => Promise<T>,
): Promise<T> {
  const group = contents.group.name
  const key = `${group}/${name}`
  const leftover = contents.unfinished.filter((one) => one.name === name)
  if (leftover.length > 0) await destroyLogicalVolumes(context, pool, group, leftover)

  context.busy.add(key)

  let isDone = false
  try {
    const result = await work()
    isDone = true
    return result
  } finally {
    context.busy.delete(key)

    // What stays after this is left to `reclaim`.
    const remains = [{ name, isActive: true }]
    if (!isDone) await destroyLogicalVolumes(context, pool, group, remains).catch(() => undefined)
  }
}
