/**
 * A moment of a volume that is mounted. What its file system has accepted and not written yet is on
 * no device, so a snapshot would lack files that were there long before. Therefore the file system
 * is written out and frozen while the command that takes the moment runs, and goes on afterwards,
 * also when this process is killed meanwhile: a script in a session of its own does all three.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'
import { findMounts } from './mounts.ts'

/** Writers wait this long at most. */
const LONGEST_SECONDS = 10
/** Of `timeout`, for what it had to end. */
const TOO_LONG = 124

/**
 * Freezes the file system at $1 around a command. Those that cannot be frozen are written out at
 * least. Thawing may have to wait until writes to the device go on, and nobody waits for that.
 */
const FREEZE = `path=$1; shift
sync --file-system "$path"
fsfreeze --freeze "$path" 2>/dev/null && frozen=yes
"$@"
code=$?
[ -z "$frozen" ] || fsfreeze --unfreeze "$path" </dev/null >/dev/null 2>&1 &
exit "$code"`

/**
 * A runner whose commands see the file systems on `devices` written out and standing still;
 * undefined if none is mounted. What takes longer than writers can wait raises DEADLINE_EXCEEDED.
 */
export async function createStillRunner(
  runner: CommandRunner,
  devices: readonly string[],
): Promise<CommandRunner | undefined> {
  const paths = await pathsOf(devices)
  if (paths.length === 0) return undefined
  return {
    async run(command) {
      const acceptExitCodes = [...(command.acceptExitCodes ?? [0]), TOO_LONG]
      const result = await runner.run({ ...standingStill(command, paths), acceptExitCodes })
      if (result.exitCode !== TOO_LONG) return result
      const problem = `${command.file} took more than ${LONGEST_SECONDS} s while writes were suspended`
      throw new KeelsonError('DEADLINE_EXCEEDED', problem)
    },
  }
}

/** Writes out what the file systems on `devices` have accepted; they go on meanwhile. */
export async function writeOut(runner: CommandRunner, devices: readonly string[]): Promise<void> {
  for (const path of await pathsOf(devices))
    await runner.run({ file: 'sync', args: ['--file-system', path], timeoutMs: 600_000 })
}

/** One path for each file system, however often it is mounted: that of the host, if it has one. */
async function pathsOf(devices: readonly string[]): Promise<string[]> {
  const mounts = (await Promise.all(devices.map(findMounts))).flat().reverse()
  return [...new Map(mounts.map(({ device, path }) => [device, path])).values()]
}

/** The command within one script for each file system. */
function standingStill(command: Command, paths: readonly string[]): Command {
  const scripts = paths.flatMap((path) => ['sh', '-c', FREEZE, 'freeze', path])
  const limited = ['timeout', String(LONGEST_SECONDS), command.file, ...command.args]
  return {
    ...command,
    // Whoever stops the command must not reach the scripts.
    file: 'setsid',
    args: ['--wait', ...scripts, ...limited],
    finishesAlone: true,
  }
}
