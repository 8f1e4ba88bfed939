/** Restarts and watches the systemd services of a server. */
import { readFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'
import { type NamedHost, runOn, waitFor } from './steps.ts'

/** A service that has exited this often since the CLI started it has failed. */
const CRASH_LIMIT = 3
/** A service's previous process stays in the cluster status for up to 10 s. */
const STABLE_MS = 12_000
const MAX_PROCESSES = 4
const SYSTEMD = new URL('../../../../deploy/systemd/', import.meta.url)

/** A file of `deploy/systemd`. */
export function readSystemdFile(name: string): Promise<string> {
  return readFile(new URL(name, SYSTEMD), 'utf8')
}

/** Also resets systemd's count of its restarts. */
export async function restartService(server: NamedHost, service: string): Promise<void> {
  await runOn(
    server,
    `systemctl reset-failed ${service} 2>/dev/null || true
    systemctl restart ${service}`,
  )
}

/** Waits until one process has stayed up and `isServing`. Raises ABORTED if it keeps exiting. */
export async function untilStable(
  session: Session,
  server: NamedHost,
  service: string,
  isServing: () => Promise<boolean>,
): Promise<void> {
  const { clock } = session.terminal
  const pids = new Set<string>()
  let seen = { pid: '', since: 0 }
  await waitFor(session, `${service} on ${server.name}`, async () => {
    await requireNoCrashLoop(server, service)
    const pid = (await runOn(server, `systemctl show -P MainPID ${service}`)).trim()
    // A slow crash loop is rarely seen between two of its starts.
    if (pids.add(pid).size > MAX_PROCESSES) throw await serviceFailure(server, service)
    if (pid !== seen.pid || pid === '0') seen = { pid, since: clock.now() }
    return clock.now() - seen.since >= STABLE_MS && isServing()
  })
}

/** Raises ABORTED, with the end of its log, if a service is down and keeps exiting. */
export async function requireNoCrashLoop(server: NamedHost, service: string): Promise<void> {
  const shown = await runOn(server, `systemctl show -p NRestarts -p SubState ${service}`)
  const restarts = Number(/NRestarts=(\d+)/.exec(shown)?.[1])
  if (shown.includes('=failed') || (shown.includes('=auto-restart') && restarts >= CRASH_LIMIT)) {
    throw await serviceFailure(server, service)
  }
}

/** The error for a service that does not stay up. */
export async function serviceFailure(server: NamedHost, service: string): Promise<KeelsonError> {
  const log = await runOn(server, `journalctl -q -u ${service} -o cat -n 8 || true`)
  return new KeelsonError('ABORTED', `${service} keeps exiting on ${server.name}`, {
    details: [...log.trim().split('\n').map(logText), `see there: journalctl -u ${service}`],
  })
}

/** The message of a JSON log line, with its error. Other lines stay as they are. */
export function logText(line: string): string {
  try {
    const { err, msg } = JSON.parse(line) as { msg?: string; err?: { message?: string } }
    return [msg, err?.message].filter(Boolean).join(': ')
  } catch {
    return line
  }
}
