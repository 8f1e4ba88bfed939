/**
 * Flushes and freezes a volume's mounted file systems while a snapshot command runs, so the
 * snapshot includes cached writes. A script in its own session freezes, runs and thaws, so the thaw
 * happens even if the agent is killed.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'
import { findMounts } from './mounts.ts'

/** The longest time that a command may block writers. */
const MAX_FREEZE_SECONDS = 10
/** The exit code of `timeout` when it had to stop the command. */
const TIMEOUT_EXIT_CODE = 124

/**
 * Freezes the file system at $1 around a command, or at least syncs it if it cannot be frozen.
 * Thawing may block until the device's writes resume, so it is not awaited.
 */
const FREEZE_SCRIPT = `path=$1; shift
sync --file-system "$path"
fsfreeze --freeze "$path" 2>/dev/null && frozen=yes
"$@"
code=$?
[ -z "$frozen" ] || fsfreeze --unfreeze "$path" </dev/null >/dev/null 2>&1 &
exit "$code"`

/**
 * A runner that freezes the file systems on `devices` during each command; undefined if none is
 * mounted. A command that blocks writers too long throws DEADLINE_EXCEEDED.
 */
export async function createFreezingRunner(
  runner: CommandRunner,
  devices: readonly string[],
): Promise<CommandRunner | undefined> {
  const paths = await findMountPaths(devices)
  if (paths.length === 0) return undefined
  return {
    async run(command) {
      const acceptExitCodes = [...(command.acceptExitCodes ?? [0]), TIMEOUT_EXIT_CODE]
      const result = await runner.run({ ...wrapInFreeze(command, paths), acceptExitCodes })
      if (result.exitCode !== TIMEOUT_EXIT_CODE) return result

      const problem = `${command.file} took more than ${MAX_FREEZE_SECONDS} s while writes were suspended`
      throw new KeelsonError('DEADLINE_EXCEEDED', problem)
    },
  }
}

/** Flushes the file systems on `devices` without freezing them. */
export async function syncFilesystems(
  runner: CommandRunner,
  devices: readonly string[],
): Promise<void> {
  for (const path of await findMountPaths(devices)) {
    await runner.run({ file: 'sync', args: ['--file-system', path], timeoutMs: 600_000 })
  }
}

/**
 * Returns one mount path for each file system that is mounted from `devices`. If a file system has
 * several mounts, a mount in the agent's own namespace is preferred.
 */
async function findMountPaths(devices: readonly string[]): Promise<string[]> {
  const mounts = (await Promise.all(devices.map(findMounts))).flat()

  // The preferred mount is listed first, but a Map keeps the last value of each key.
  const pathByDevice = new Map(mounts.reverse().map(({ device, path }) => [device, path]))
  return [...pathByDevice.values()]
}

/**
 * Returns a command that runs `command`, with a timeout, while the file systems mounted at `paths`
 * are frozen. Each freeze script freezes one path, runs the rest of its arguments (the next script,
 * or finally the command), and then thaws that path.
 */
function wrapInFreeze(command: Command, paths: readonly string[]): Command {
  const scripts = paths.flatMap((path) => ['sh', '-c', FREEZE_SCRIPT, 'freeze', path])
  const timedCommand = ['timeout', String(MAX_FREEZE_SECONDS), command.file, ...command.args]
  return {
    ...command,
    // Run in a separate session: a signal that killed a script would leave its file system frozen.
    file: 'setsid',
    args: ['--wait', ...scripts, ...timedCommand],
    // By default a command is killed when the agent dies. The scripts must live on to thaw.
    finishesAlone: true,
  }
}
