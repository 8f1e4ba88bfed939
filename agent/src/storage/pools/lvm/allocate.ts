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
import { addTagArgs, type LvmTags, tagsOf } from './tags.ts'
import { destroyLogicalVolumes } from './trash.ts'

/** The name, tags and size of a new logical volume. */
export interface NewVolume {
  readonly name: string
  readonly marks: LvmTags
  /** A multiple of the extent size. */
  readonly deviceBytes: number
}

/** The `lvcreate` options that name and tag a volume. */
function nameAndTagArgs({ name, marks }: Pick<NewVolume, 'name' | 'marks'>): string[] {
  return ['--name', name, ...addTagArgs(marks)]
}

/**
 * Creates a thick LV. Only its start and old signatures are erased, so the rest may hold old data.
 */
export async function allocateThickVolume(
  context: LvmContext,
  group: string,
  volume: NewVolume,
  options: CallOptions,
): Promise<void> {
  // Old signatures would confuse the device's next user, so they are always wiped.
  const wipeArgs = ['--yes', '--wipesignatures', 'y', '--zero', 'y']
  const sizeArgs = ['--size', `${volume.deviceBytes}b`]
  const command = [
    'lvcreate',
    ...wipeArgs,
    ...NO_AUTOACTIVATION,
    ...nameAndTagArgs(volume),
    ...sizeArgs,
    group,
  ]

  await context.change(group, command, options)
  context.step('space allocated')
}

/** Creates an empty thin volume. */
export async function createThinVolume(
  context: LvmContext,
  { group, thinPool }: LvmPoolContents,
  volume: NewVolume,
  options: CallOptions,
): Promise<void> {
  const sizeArgs = ['--virtualsize', `${volume.deviceBytes}b`, '--thinpool', thinPool?.name ?? '']
  const command = [
    'lvcreate',
    '--yes',
    ...NO_AUTOACTIVATION,
    ...nameAndTagArgs(volume),
    ...sizeArgs,
    group.name,
  ]

  await context.change(group.name, command, options)
  context.step('thin volume created')
}

/** Creates a thin snapshot of `origin`: active for a cloned volume, inactive for a snapshot. */
export async function createThinSnapshot(
  context: LvmContext,
  { group }: LvmPoolContents,
  origin: LogicalVolume,
  volume: Omit<NewVolume, 'deviceBytes'> & { readonly isActive: boolean },
  options: CallOptions,
): Promise<void> {
  // Both branches set the activation skip flag, so that the host does not activate the LV at boot.
  // `NO_AUTOACTIVATION` also has --ignoreactivationskip, which lets this command activate it.
  const activation = volume.isActive
    ? [...NO_AUTOACTIVATION, '--activate', 'y']
    : ['--setactivationskip', 'y', '--activate', 'n']

  const command = ['lvcreate', '--yes', '--snapshot', ...activation, ...nameAndTagArgs(volume)]

  // A change normally drops the cached LVM report, and the next snapshot must wait for a new
  // report. An inactive snapshot's attributes are known in advance, so pass them as `adds`, which
  // updates the cached report instead.
  const inactiveSnapshot = {
    ...origin,
    name: volume.name,
    tags: tagsOf(volume.marks),
    origin: origin.name,
    isActive: false,
    skipsActivation: true,
    dataShare: undefined,
  }

  const changeOptions = volume.isActive ? options : { ...options, adds: inactiveSnapshot }
  await context.change(group.name, [...command, `${group.name}/${origin.name}`], changeOptions)
  context.step('blocks shared')
}

/**
 * Creates a thick volume under a temporary name, calls `fill` to write it, and then renames it.
 * Meanwhile `reclaim` leaves the incomplete volume alone. A failure removes it. `volume.isActive`
 * says whether it stays active afterwards.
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
  const temporaryName = temporaryVolumeName(volume.name)
  await withTemporaryVolume(context, pool, contents, temporaryName, async () => {
    await allocateThickVolume(context, group, { ...volume, name: temporaryName }, options)
    await fill(devicePath(group, temporaryName))
    context.step('volume filled')

    await context.changeTogether(group, async (run) => {
      // Two active devices with the same file system make lookups by UUID or label ambiguous.
      if (!volume.isActive) await run(['lvchange', '--activate', 'n', `${group}/${temporaryName}`])

      await run(['lvrename', group, temporaryName, volume.name])
    })
    context.step('volume in place')
  })
}

/**
 * Runs `work`, which creates the temporary LV `name`. Meanwhile the LV is marked as busy, so that
 * the pool's cleanup (`reclaim`) does not destroy it as abandoned. An LV of that name left by a
 * crash is removed first, and the new LV is removed if `work` fails.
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
  const leftover = contents.unfinished.filter((volume) => volume.name === name)
  if (leftover.length > 0) await destroyLogicalVolumes(context, pool, group, leftover)

  context.busy.add(key)

  let hasSucceeded = false
  try {
    const result = await work()
    hasSucceeded = true
    return result
  } finally {
    context.busy.delete(key)

    // The LV's state is unknown, so `isActive` has it deactivated before its removal. If this
    // cleanup fails, `reclaim` removes the LV later.
    const incomplete = [{ name, isActive: true }]
    if (!hasSucceeded) {
      await destroyLogicalVolumes(context, pool, group, incomplete).catch(() => undefined)
    }
  }
}
