/** Runs the real watchdog service on a simulated node's kernel. It outlives the node's agents. */
import type { FakeReplicationNode } from '@keelson/agent/storage/drbd'
import { createLogger } from '@keelson/shared/logging'
import type { Clock } from '@keelson/shared/runtime'
import {
  type FencingHost,
  type Lease,
  startWatchdog,
  type Watchdog,
} from '../../../agent/src/vms/watchdog/index.ts'
import type { Hypervisor } from './hypervisor.ts'

/** The service of one node. */
export interface SimulatedWatchdog {
  /** The access of one run of the agent. */
  hostFor(isAlive: () => boolean): FencingHost
  powerOff(): void
}

const log = createLogger({ process: 'agent', level: 'silent' })

/** The service starts with the first lease after a boot. */
export function simulateWatchdog(
  clock: Clock,
  kernel: FakeReplicationNode,
  hypervisor: Hypervisor,
): SimulatedWatchdog {
  const now = (): number => clock.elapsed?.() ?? clock.now()
  let lease: Lease | undefined
  let service: Watchdog | undefined

  async function kill(uids: readonly string[]): Promise<readonly string[]> {
    const running = uids.filter((uid) => hypervisor.guests.has(uid))
    for (const uid of running) hypervisor.stop(uid, 'Crashed')
    return running
  }

  async function volumesWithoutQuorum(): Promise<ReadonlySet<string>> {
    return new Set(kernel.list().flatMap(({ name, quorum }) => (quorum === false ? name : [])))
  }

  return {
    hostFor: (isAlive) => ({
      now,
      kill: (uids) => kill(isAlive() ? uids : []),
      publish(next) {
        if (!isAlive()) return

        lease = next
        service ??= startWatchdog({
          clock,
          log,
          now,
          kill,
          volumesWithoutQuorum,
          readLease: () => lease,
        })
      },
    }),
    powerOff() {
      service?.stop()
      service = undefined
    },
  }
}
