/** Fences Offline nodes, one at a time. A new leader starts over from the BMC's state. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Node } from '@keelson/shared/model'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import {
  currentOffConfirmation,
  exceedsOfflineLimit,
  isBooting,
  isNodeAlive,
  nodesWithBmc,
  whyNotFence,
} from '../../kinds/index.ts'
import { ACTOR, type Bmcs, type PowerDeps } from './bmcs.ts'
import { changePower } from './changes.ts'

/** Retries slow down, because many BMCs lock an account after repeated failed logins. */
const RETRY_STEP_MS = 10_000
const MAX_RETRY_MS = 60_000
/** Extra time for agents and DRBD to reconnect when the network may just have returned. */
const RECONNECT_MS = 60_000

/** One outage of a node. Times other than `offlineSince` are on the steady clock. */
interface Outage {
  readonly offlineSince: number | undefined
  /** Start of the fencing delay. */
  waitingSince: number
  /** Until then, the node is fenced only if it is already off. */
  sparedUntil: number
  failures: number
  lastError: string
  retryAt: number
}

/** Automatic fencing for one term. */
export interface AutoFence {
  /** Records why nodes are not fenced, and starts to fence the next one. */
  pass(): Promise<void>
  retryNow(): void
  /** Whether fencing of the node has failed and will be retried. */
  isRetrying(node: string): boolean
  readonly attempts: Readonly<Record<'succeeded' | 'failed', number>>
}

/** Does nothing between calls of `pass`, except to finish a running attempt. */
export function createAutoFence(deps: PowerDeps, bmcs: Bmcs, clock: Clock): AutoFence {
  const { state } = deps.pipeline
  const steady = createSteadyClock(clock)
  const outages = new Map<string, Outage>()
  const attempts = { succeeded: 0, failed: 0 }
  let isFencing = false

  function track(node: Node): Outage | undefined {
    const { name } = node.meta
    const { offlineSince, phase } = node.status
    const known = outages.get(name)
    if (phase !== 'Offline' || currentOffConfirmation(node)) {
      outages.delete(name)
    } else if (!known || known.offlineSince !== offlineSince) {
      const waitingSince = steady.now()
      outages.set(name, {
        offlineSince,
        waitingSince,
        sparedUntil: 0,
        failures: 0,
        lastError: '',
        retryAt: 0,
      })
    }

    return outages.get(name)
  }

  function obstacleTo(node: Node, outage: Outage): string | undefined {
    const { name } = node.meta
    const delays = deps.fencers.of(name).map((fencer) => fencer.bmcs.get(name)!.delaySeconds)
    const power = node.status.power!.state
    const now = steady.now()
    // When a partition heals, the BMC or the other nodes may return first. Fencing the node at that
    // moment would discard everything that it wrote during the partition.
    if (power === 'Unknown' || exceedsOfflineLimit(state, name)) {
      outage.sparedUntil = now + RECONNECT_MS
    }

    if (isNodeAlive(state, name)) outage.waitingSince = now

    const obstacle = whyNotFence(state, node, clock.now())
    if (obstacle !== undefined) return obstacle
    if (delays.length === 0) return 'no fencer is connected'

    const isEarly = now - outage.waitingSince < Math.max(...delays) * 1_000
    const isSpared = power === 'On' && now < outage.sparedUntil
    return isEarly || isSpared ? outage.lastError || 'waiting for it to reconnect' : undefined
  }

  async function fence(node: string, outage: Outage): Promise<void> {
    isFencing = true

    try {
      // After a failure, first find out whether the BMC is back.
      const dryRun = state.nodes.get(node)?.status.power?.state === 'Unknown'
      const change = { node, action: 'Fence', actor: ACTOR, force: false, dryRun } as const
      await changePower(deps, bmcs, change)
      if (currentOffConfirmation(state.nodes.get(node))) attempts.succeeded++
    } catch (error) {
      attempts.failed++
      outage.failures++
      outage.lastError = KeelsonError.from(error).message
      outage.retryAt = steady.now() + Math.min(outage.failures * RETRY_STEP_MS, MAX_RETRY_MS)
    } finally {
      isFencing = false
    }
  }

  function recordReason(node: Node, notFencedReason: string): Promise<void> | undefined {
    const power = node.status.power!
    const hasBooted = power.poweredOnAt !== undefined && !isBooting(node, clock.now())
    if (power.notFencedReason === notFencedReason && !hasBooted) return undefined
    return bmcs.record(node.meta.name, { notFencedReason })
  }

  return {
    attempts,
    isRetrying: (node) => (outages.get(node)?.retryAt ?? 0) > steady.now(),
    retryNow() {
      for (const outage of outages.values()) outage.retryAt = 0
    },
    async pass() {
      const due: { readonly name: string; readonly outage: Outage }[] = []
      const recorded = nodesWithBmc(state.nodes).map((node) => {
        const { name } = node.meta
        const outage = track(node)
        if (!outage) return recordReason(node, '')

        const obstacle = obstacleTo(node, outage)
        if (!obstacle && outage.retryAt <= steady.now() && !bmcs.isInUse(name)) {
          due.push({ name, outage })
        }

        return recordReason(node, obstacle ?? (outage.lastError || 'fencing is in progress'))
      })

      // A BMC that hangs must not keep other nodes waiting through all its retries.
      const [next] = due.sort((a, b) => a.outage.retryAt - b.outage.retryAt)
      if (next && !isFencing) void fence(next.name, next.outage)

      await Promise.all(recorded)
    },
  }
}
