/** Starts BMC monitoring and automatic fencing when this coordinator becomes the leader. */
import type { KeelsonError } from '@keelson/shared/errors'
import { type Clock, type Rng, startReconcileLoop } from '@keelson/shared/runtime'
import { isClusterOnHold } from '../../kinds/index.ts'
import { type AutoFence, createAutoFence } from './auto-fence.ts'
import { type Bmcs, createBmcs, type PowerDeps } from './bmcs.ts'
import { changePower, type PowerChange } from './changes.ts'
import { createFencers, type Fencers } from './fencers.ts'
import { createMonitor } from './monitor.ts'

const PERIOD_MS = 1_000

/** What power control needs of its term. */
export interface PowerControlOptions extends Omit<PowerDeps, 'fencers'> {
  readonly clock: Clock
  readonly rng: Rng
  /** Time for agents and fencers to find a new leader. */
  readonly startGraceMs: number
  onError(error: unknown): void
}

/** Power control, as the API and the metrics use it. */
export interface PowerControl extends Pick<Fencers, 'accept'>, Pick<Bmcs, 'check'> {
  /** `admission` stamps the commands for the caller. */
  change(change: PowerChange, admission: PowerDeps['admission']): Promise<void>
  /** The names of the connected fencers that have the node's BMC. */
  connectedFencers(node: string): string[]
  status(): Pick<AutoFence, 'attempts'> & { readonly fencerCount: number }
  /** Disconnects the fencers, which abort their commands. */
  stop(error: KeelsonError): Promise<void>
}

/** Starts the regular BMC check and automatic fencing. */
export function startPowerControl(options: PowerControlOptions): PowerControl {
  const { clock, onError, rng } = options
  let isStarting = true
  const grace = clock.after(options.startGraceMs, () => {
    isStarting = false
  })

  const fencers = createFencers(clock, () => {
    monitor.recheckAll()
    autoFence.retryNow()
  })

  const parts = { ...options, fencers }
  const bmcs = createBmcs(parts)
  const autoFence = createAutoFence(parts, bmcs, clock)

  // Retries read the BMC anyway, and more failed logins could lock its account.
  const isSuspended = (node: string): boolean =>
    autoFence.isRetrying(node) || (isStarting && fencers.of(node).length === 0)

  const monitor = createMonitor({ ...parts, isSuspended }, bmcs)
  const loop = startReconcileLoop({
    name: 'fencing',
    clock,
    rng,
    periodMs: PERIOD_MS,
    onError,
    async pass() {
      if (!isStarting && !isClusterOnHold(options.pipeline.state)) await autoFence.pass()

      monitor.pass()
    },
  })

  return {
    accept: fencers.accept,
    check: bmcs.check,
    change: (change, admission) => changePower({ ...parts, admission }, bmcs, change),
    connectedFencers: (node) => [...new Set(fencers.of(node).map(({ name }) => name))].sort(),
    status: () => ({ attempts: autoFence.attempts, fencerCount: fencers.all().length }),
    stop(error) {
      grace.cancel()
      fencers.stop(error)
      return loop.stop()
    },
  }
}
