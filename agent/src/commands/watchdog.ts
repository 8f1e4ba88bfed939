/** `keelson-agent watchdog LEASE`: the service that self-fences VMs independently of the agent. */
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { createSteadyClock } from '@keelson/shared/runtime'
import { readResourcesWithoutQuorum } from '../storage/drbd/index.ts'
import {
  createFencingHost,
  createSystemdPing,
  readLeaseFile,
  startWatchdog,
} from '../vms/watchdog/index.ts'

/** Starts the watchdog, which runs until the process is signalled. */
export function runWatchdogCommand([leasePath]: readonly string[]): void {
  if (!leasePath?.startsWith('/')) {
    throw new KeelsonError('INVALID_ARGUMENT', 'watchdog needs the absolute path of a lease file', {
      details: ['the agent starts this command itself, as keelson-watchdog.service'],
    })
  }

  const clock = createSteadyClock()
  const log = createLogger({ process: 'agent', level: 'info' })
  const runner = createLocalRunner({ clock })
  const { kill, now } = createFencingHost(leasePath, '/')
  const pingSystemd = createSystemdPing(now, { clock, log, runner })

  startWatchdog({
    clock,
    log,
    now,
    kill,
    volumesWithoutQuorum: () => readResourcesWithoutQuorum(runner),
    readLease() {
      const lease = readLeaseFile(leasePath)
      pingSystemd(lease)
      return lease
    },
  })
}
