/** Activates and deactivates logical volumes. */
import { batchCalls } from '../batch-calls.ts'
import type { LvmContext } from './context.ts'
import { devicePath } from './device.ts'

/**
 * Activates a logical volume. Concurrent activations in one volume group, as after a boot, share a
 * single `lvchange`.
 */
export async function activateVolume(
  context: LvmContext,
  group: string,
  name: string,
): Promise<void> {
  const { activating } = context
  const activate = activating.get(group) ?? createBatchedActivator(context, group)
  activating.set(group, activate)
  await activate(`${group}/${name}`)
}

/**
 * Returns a function that activates the LV at a `group/name` path. Concurrent calls share one
 * `lvchange`, and are retried one by one if that command fails.
 */
function createBatchedActivator(
  context: LvmContext,
  group: string,
): (path: string) => Promise<void> {
  const command = ['lvchange', '--activate', 'y', '--ignoreactivationskip']
  return batchCalls({
    clock: context.clock,
    // Take the paths only once the group's earlier changes are done, so that more calls can join.
    runBatch: (takePaths) =>
      context.changeTogether(group, (run) => run([...command, ...takePaths()])),
    runSingle: (path) => context.change(group, [...command, path]),
  })
}

/**
 * Activates a snapshot LV and calls `read` with its device path. Concurrent readers are counted,
 * and the last one to finish deactivates the LV.
 */
export async function withActiveSnapshot<T>(
  context: LvmContext,
  group: string,
  name: string,
  read: (path: string) => Promise<T>,
): Promise<T> {
  const path = `${group}/${name}`

  const adjustReaderCount = (delta: number) => {
    const readers = (context.readers.get(path) ?? 0) + delta
    if (readers === 0) context.readers.delete(path)
    else context.readers.set(path, readers)
  }

  adjustReaderCount(+1)

  try {
    await activateVolume(context, group, name)
    return await read(devicePath(group, name))
  } finally {
    adjustReaderCount(-1)
    await context.changeTogether(group, async (run) => {
      // Check only now, because a new reader may have arrived while this change was queued.
      if (!context.readers.has(path)) await run(['lvchange', '--activate', 'n', path])
    })
  }
}
