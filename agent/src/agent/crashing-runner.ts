/**
 * Fault injection for tests: kills the agent between two external commands, as a power cut would.
 */
import type { CommandRunner } from '@keelson/shared/exec'

/**
 * Kills this process without cleanup instead of starting the `count`th command. Every change to the
 * node is made by a command, so a test that counts up reaches every state that a crash can leave.
 */
export function createCrashingRunner(
  runner: CommandRunner,
  count: number,
  kill: () => void = () => process.kill(process.pid, 'SIGKILL'),
): CommandRunner {
  let left = count
  return {
    run(command) {
      left--
      if (left === 0) kill()
      return runner.run(command)
    },
  }
}
