/** Activates and deactivates logical volumes. */
import { batchCalls } from '../batch-calls.ts'
import type { LvmContext } from './context.ts'
import { devicePath } from './device.ts'

/**
 * Makes sure that a volume has a device. After a boot all volumes of a group want theirs at once:
 * those that wait for the group share one run of the tool.
 */
export async function activateVolume(
  context: LvmContext,
  group: string,
  name: string,
): Promise<void> {
  const { activating } = context
  const activateOne = activating.get(group) ?? activator(context, group)
  activating.set(group, activateOne)
  await activateOne(`${group}/${name}`)
}

function activator(context: LvmContext, group: string): (path: string) => Promise<void> {
  const line = ['lvchange', '--activate', 'y', '--ignoreactivationskip']
  return batchCalls({
    clock: context.clock,
    together: (take) => context.changeTogether(group, (run) => run([...line, ...take()])),
    alone: (path) => context.change(group, [...line, path]),
  })
}

/** Keeps a snapshot active while it has readers. */
export async function withActiveSnapshot<T>(
  context: LvmContext,
  group: string,
  name: string,
  read: (path: string) => Promise<T>,
): Promise<T> {
  const path = `${group}/${name}`

  const count = (change: number) => {
    const readers = (context.readers.get(path) ?? 0) + change
    if (readers === 0) context.readers.delete(path)
    else context.readers.set(path, readers)
  }

  count(+1)

  try {
    await activateVolume(context, group, name)
    return await read(devicePath(group, name))
  } finally {
    count(-1)
    await context.changeTogether(group, async (run) => {
      if (!context.readers.has(path)) await run(['lvchange', '--activate', 'n', path])
    })
  }
}
