/**
 * Everything that a report is made from: files, the content of disks, and what tools say. A
 * recorded tree has the files as they were, and what the others answered in one file beside them.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { createDeviceProbe } from './disks/index.ts'
import { readGpuDetails } from './graphics.ts'
import { readAnswers, replayAnswers } from './recording/answers.ts'
import type { Sources } from './source-kinds.ts'
import { createSysReader } from './sysfs/index.ts'

/** The sources of the machine itself ("/"), or of a recorded tree. */
export function openSources(options: {
  readonly sysroot: string
  readonly clock: Clock
  readonly runner?: CommandRunner | undefined
}): Sources {
  const { clock, runner, sysroot } = options
  const reader = createSysReader(sysroot)
  const answers = reader.live ? undefined : readAnswers(reader)
  if (answers !== undefined) return { reader, ...replayAnswers(answers) }
  const { hostPath, live } = reader
  const probe = createDeviceProbe({ clock, hostPath, requireBlockDevice: live })
  const askGpus =
    live && runner !== undefined
      ? (addresses: readonly string[], signal?: AbortSignal) =>
          readGpuDetails(addresses, { clock, signal })
      : undefined
  return { reader, probe, runner, askGpus }
}
