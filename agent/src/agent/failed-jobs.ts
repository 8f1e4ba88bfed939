/** Finds the periodic jobs of this server whose last run has failed. Only systemd knows of them. */
import type { CommandRunner } from '@keelson/shared/exec'

/** The services that the timers of `cluster init` and `platform install` start. */
const JOBS: readonly string[] = ['keelson-*-backup.service', 'keelson-*-certificate*.service']
const TIMEOUT_MS = 30_000

/** The names of their units. A unit stays failed until a run succeeds, or the server reboots. */
export async function readFailedJobs(runner: CommandRunner): Promise<readonly string[]> {
  const args = ['list-units', '--failed', '--output=json', ...JOBS]
  const { stdout } = await runner.run({ file: 'systemctl', args, timeoutMs: TIMEOUT_MS })
  return (JSON.parse(stdout) as readonly { readonly unit: string }[]).map(({ unit }) => unit)
}
