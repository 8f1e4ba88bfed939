/**
 * Shares the main thread among tenants. A top-level tenant gets one turn per event loop pass,
 * so its backlog never queues ahead of other callers, and pays for each turn with its CPU time.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { topLevelTenant } from '@keelson/shared/model'
import { type Clock, createSteadyClock, sleep } from '@keelson/shared/runtime'
import { isAllowanceUsed, type TenantAllowance } from '../../state/index.ts'
import { BURST_MS } from './rate-limit.ts'

/** Admits and paces the work of tenants. */
export interface TenantScheduler {
  /** Counts a call until the returned function is called. Raises RESOURCE_EXHAUSTED. */
  open(tenant: string, kind: keyof typeof OPEN_CALLS): () => void
  /** Resolves when the tenant may run. The turn lasts until its work waits for I/O or a timer. */
  takeTurn(tenant: string): Promise<void>
}

/** The CPU time that each request of the rate limit is worth. */
const CPU_MS_PER_REQUEST = 1
const OPEN_CALLS = {
  requests: { limit: 4_000, reserved: 20 },
  streams: { limit: 1_000, reserved: 20 },
} satisfies Record<string, TenantAllowance>

/** A top-level tenant and its descendants. */
interface Group {
  /** The waiting turns by tenant. The first tenant is served next. */
  readonly queues: Map<string, (() => void)[]>
  /** When the budget will have made up for the CPU time used so far. */
  paidAt: number
  isServing: boolean
}

/** Undefined without a rate limit. `onLimited` hears of each delayed turn and refused call. */
export function createTenantScheduler(
  wall: Clock,
  perSecond: number,
  onLimited: (tenant: string) => void,
  cpuMs: () => number = threadCpuMs,
): TenantScheduler | undefined {
  if (perSecond === 0) return undefined

  const clock = createSteadyClock(wall)
  const cpuShare = (perSecond * CPU_MS_PER_REQUEST) / 1_000
  const groups = new Map<string, Group>()
  const openCalls = { requests: new Map<string, number>(), streams: new Map<string, number>() }

  async function serve(group: Group): Promise<void> {
    group.isServing = true

    // The loop also visits the entries that are added while it runs.
    for (const [tenant, queue] of group.queues) {
      const delayMs = Math.round(group.paidAt - clock.now() - BURST_MS)
      if (delayMs > 0) {
        onLimited(tenant)
        await sleep(clock, delayMs)
      }

      const usedMs = await measureTurn(queue.shift()!, cpuMs)
      group.paidAt = Math.max(group.paidAt, clock.now()) + usedMs / cpuShare

      group.queues.delete(tenant)
      if (queue.length > 0) group.queues.set(tenant, queue)
    }

    group.isServing = false
  }

  return {
    open(tenant, kind) {
      const counts = openCalls[kind]
      if (isAllowanceUsed(counts, tenant, OPEN_CALLS[kind])) {
        onLimited(tenant)
        throw new KeelsonError(
          'RESOURCE_EXHAUSTED',
          `tenant "${tenant}" has reached the limit of ${OPEN_CALLS[kind].limit} open ${kind}`,
          {
            reason: 'rate-limited',
            details: ['nothing was changed; try again when one has ended'],
          },
        )
      }

      counts.set(tenant, (counts.get(tenant) ?? 0) + 1)
      return () => void counts.set(tenant, counts.get(tenant)! - 1)
    },

    takeTurn(tenant) {
      const top = topLevelTenant(tenant)
      const group: Group = groups.get(top) ?? { queues: new Map(), paidAt: 0, isServing: false }
      groups.set(top, group)

      const { promise, resolve } = Promise.withResolvers<void>()
      const queue = group.queues.get(tenant) ?? []
      queue.push(resolve)
      group.queues.set(tenant, queue)

      if (!group.isServing) void serve(group)
      return promise
    },
  }
}

/** Between adjacent immediates, Node.js runs only the promise callbacks that the first causes. */
function measureTurn(begin: () => void, cpuMs: () => number): Promise<number> {
  return new Promise((resolve) => {
    let startMs = 0
    setImmediate(() => {
      startMs = cpuMs()
      begin()
    })
    setImmediate(() => resolve(cpuMs() - startMs))
  })
}

function threadCpuMs(): number {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1_000
}
