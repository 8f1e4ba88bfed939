/** Stands in for the agent on a host without DRBD 9: it leases two VMs to the real watchdog. */
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { systemClock as clock } from '@keelson/shared/runtime'
import { runWatchdogCommand } from '../../../agent/src/commands/watchdog.ts'
import { createFencingHost, startWatchdogService } from '../../../agent/src/vms/watchdog/index.ts'

const LEASE = '/run/keelson/machines/watchdog.json'
const vms = ['web', 'db'].map((uid) => ({ uid, volumes: [`${uid}-root`], timeoutMs: 20_000 }))

if (process.argv[2] === 'watchdog') {
  runWatchdogCommand(process.argv.slice(3))
} else {
  const { now, publish } = createFencingHost(LEASE, '/')
  const renew = (): void => publish({ writtenAt: now(), connectedAt: now(), vms })
  renew()
  setInterval(renew, 1_000)

  const log = createLogger({ process: 'agent', level: 'info' })
  void startWatchdogService(LEASE, () => true, { clock, log, runner: createLocalRunner({ clock }) })
}
