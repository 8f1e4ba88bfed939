/** Logs the duration of each external command, for `--log-level debug`. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Logger } from '@keelson/shared/logging'
import type { Clock } from '@keelson/shared/runtime'

/**
 * Logs each command when it succeeds or fails. Omits the arguments, which may contain user input.
 */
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
