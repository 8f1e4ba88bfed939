/**
 * Opens the inputs of the hardware inventory (files, disk content and tool output), from the live
 * node or a recording.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { createDeviceProbe } from './disks/index.ts'
import { readGpuDetails } from './graphics.ts'
import { readRecordedOutputs, replayRecordedOutputs } from './recording/recorded-outputs.ts'
import type { InventorySources } from './source-types.ts'
import { createSysReader } from './sysfs/index.ts'

/** The sources of the live system ("/") or of a recorded tree. */
export function openSources(options: {
  readonly sysroot: string
  readonly clock: Clock
  readonly runner?: CommandRunner | undefined
}): InventorySources {
  const { clock, runner, sysroot } = options
  const reader = createSysReader(sysroot)
  const answers = reader.live ? undefined : readRecordedOutputs(reader)
  if (answers !== undefined) return { reader, ...replayRecordedOutputs(answers) }

  const { hostPath, live } = reader
  const probe = createDeviceProbe({ clock, hostPath, requireBlockDevice: live })
  const askGpus =
    live && runner !== undefined
      ? (addresses: readonly string[], signal?: AbortSignal) =>
          readGpuDetails(addresses, { clock, signal })
      : undefined

  return { reader, probe, runner, askGpus }
}
