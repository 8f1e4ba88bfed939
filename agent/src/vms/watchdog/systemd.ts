/**
 * Runs the watchdog as a transient systemd service. It has no dependency on the agent's unit, so it
 * outlives the agent, and systemd's own watchdog replaces it if it hangs.
 */

import type { CommandRunner } from '@keelson/shared/exec'
import { WATCHDOG_TICK_MS } from '@keelson/shared/node-items'
import type { Timer } from '@keelson/shared/runtime'
import { ownCommand } from '../../processes/index.ts'
import type { Environment } from '../../reconcile/index.ts'
import type { Lease } from './watchdog.ts'

const UNIT = 'keelson-watchdog.service'
const COMMAND_TIMEOUT_MS = 120_000
/** systemd's timeout while there is no VM to protect. */
const IDLE_TIMEOUT_MS = 120_000

const PROPERTIES: readonly string[] = [
  'Description=Keelson VM watchdog',
  'Type=notify',
  // Node.js has no Unix datagram sockets, so notifications come from systemd-notify.
  'NotifyAccess=all',
  `WatchdogSec=${IDLE_TIMEOUT_MS}ms`,
  'WatchdogSignal=SIGKILL',
  'Restart=always',
  'RestartSec=1',
  'StartLimitIntervalSec=0',
  // The agent was downgraded to a version without this command, or uninstalled.
  'RestartPreventExitStatus=2 203',
  // It must protect the guests while they shut down with the node.
  'DefaultDependencies=no',
  'OOMScoreAdjust=-1000',
  'CPUWeight=1000',
  'NoNewPrivileges=yes',
]

interface SystemdDeps extends Pick<Environment, 'clock' | 'log'> {
  readonly runner: CommandRunner
}

/** The agent's handle on the service. */
export interface WatchdogService {
  /** Stops managing the service, which keeps running. */
  release(): void
}

/** Whether systemd has started this very process. */
export function isSystemdService(): boolean {
  return process.env.SYSTEMD_EXEC_PID === String(process.pid)
}

/**
 * Starts the VM watchdog as a transient systemd service. If the service already exists, it is
 * restarted once a coordinator is connected. Returns undefined if the agent is not a systemd
 * service itself, or if the start fails.
 */
export async function startWatchdogService(
  leasePath: string,
  isConnected: () => boolean,
  { clock, log, runner }: SystemdDeps,
): Promise<WatchdogService | undefined> {
  if (!isSystemdService()) return undefined

  let timer: Timer | undefined

  async function run(file: string, ...args: readonly string[]): Promise<string> {
    return (await runner.run({ file, args, timeoutMs: COMMAND_TIMEOUT_MS })).stdout.trim()
  }

  /**
   * Restarts the watchdog service, so that it loads an upgraded executable. Waits for a coordinator
   * connection first, because the restart then cannot interrupt a self-fencing countdown.
   */
  function restartOnceConnected(): void {
    if (!isConnected()) {
      timer = clock.after(WATCHDOG_TICK_MS, restartOnceConnected)
      return
    }

    run('systemctl', 'restart', UNIT).catch((err) => log.warn({ err }, `cannot restart ${UNIT}`))
  }

  try {
    const loadState = await run('systemctl', 'show', '--value', '-p', 'LoadState', UNIT)
    if (loadState === 'loaded') {
      // Start the existing unit now in case it is stopped, because the restart may have to wait.
      await run('systemctl', 'start', UNIT)
      restartOnceConnected()
    } else {
      const flags = [
        '--collect',
        `--unit=${UNIT}`,
        ...PROPERTIES.map((property) => `--property=${property}`),
      ]

      // A single executable application (SEA) needs no script path.
      const program = ownCommand()
      await run('systemd-run', ...flags, ...program, 'watchdog', leasePath)
    }
  } catch (err) {
    log.warn({ err }, `cannot start ${UNIT}: VMs are self-fenced only while the agent runs`)
    return undefined
  }

  return { release: () => timer?.cancel() }
}

/**
 * Returns a function that tells systemd that the VM watchdog process is alive. The process calls it
 * on each tick with the `lease`, which lists the guarded VMs and their self-fencing timeouts.
 *
 * Each keepalive also sets the timeout after which systemd considers the process hung. A keepalive
 * is sent after a quarter of that timeout, or at once if the timeout has changed.
 */
export function createSystemdPing(
  now: () => number,
  { log, runner }: SystemdDeps,
): (lease: Lease | undefined) => void {
  const { NOTIFY_SOCKET } = process.env
  let lastPing = { at: 0, timeoutMs: 0 }

  return (lease) => {
    // systemd must replace a hung watchdog within half of the shortest self-fencing timeout.
    const halfTimeouts = lease?.vms.map((vm) => Math.floor(vm.timeoutMs / 2)) ?? []
    const timeoutMs = Math.min(IDLE_TIMEOUT_MS, ...halfTimeouts)
    const isDue = timeoutMs !== lastPing.timeoutMs || now() - lastPing.at >= timeoutMs / 4
    if (!NOTIFY_SOCKET || !isDue) return

    lastPing = { at: now(), timeoutMs }

    const args = ['--ready', 'WATCHDOG=1', `WATCHDOG_USEC=${timeoutMs * 1_000}`]
    runner
      .run({ file: 'systemd-notify', args, env: { NOTIFY_SOCKET }, timeoutMs })
      .catch((err) => log.warn({ err }, 'cannot notify systemd'))
  }
}
