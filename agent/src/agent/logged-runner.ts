/** What a host spends its time on, for whoever asks with `--log-level debug`. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Logger } from '@keelson/shared/logging'
import type { Clock } from '@keelson/shared/runtime'

/** Logs each tool when it has ended, well or not. Arguments may be what users wrote: not those. */
export function createLoggedRunner(
  runner: CommandRunner,
  clock: Clock,
  log: Pick<Logger, 'debug'>,
): CommandRunner {
  return {
    run(command) {
      const began = clock.now()
      return runner
        .run(command)
        .finally(() => log.debug({ tool: command.file, tookMs: clock.now() - began }, 'tool ended'))
    },
  }
}
