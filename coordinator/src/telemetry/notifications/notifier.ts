/** Runs on the leader: queues messages for all targets, and keeps a delivery loop for each. */
import type { Finding, NotificationTarget } from '@keelson/shared/model'
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import { eventsAfter } from '../../state/index.ts'
import { ACTOR, type DeliveryDeps, type Leader, startDeliveryLoop } from './delivery-loop.ts'
import { type Burst, planNotification } from './plan.ts'

export interface NotifierDeps<L extends Leader> extends DeliveryDeps {
  leader(): L | undefined
  findings(leader: L): Promise<readonly Finding[]>
  onError(error: Error): void
}

interface Worker {
  /** A change of any of these replaces the worker, which ends its backoff. */
  readonly inputs: readonly unknown[]
  readonly delivery: ReconcileLoop
  burst: Burst | undefined
}

const PERIOD_MS = 2_000

/** Starts the notifier. It is idle on a standby and in a cluster without targets. */
export function startNotifier<L extends Leader>(
  deps: NotifierDeps<L>,
): Pick<ReconcileLoop, 'stop'> {
  const { clock, onError, rng } = deps
  const workers = new Map<string, Worker>()

  async function syncWorkers(leader: L | undefined): Promise<void> {
    for (const [name, { delivery, inputs }] of workers) {
      if (leader && inputsOf(leader, name).every((one, index) => one === inputs[index])) continue

      workers.delete(name)
      await delivery.stop()
    }

    if (!leader) return

    for (const name of leader.pipeline.state.table('notificationTarget').sortedIds()) {
      if (workers.has(name)) continue

      const delivery = startDeliveryLoop(deps, name)
      workers.set(name, { inputs: inputsOf(leader, name), delivery, burst: undefined })
    }
  }

  async function queueChanges(
    { admission, pipeline }: L,
    { meta, spec }: NotificationTarget,
    findings: readonly Finding[],
  ): Promise<void> {
    const worker = workers.get(meta.name)!
    const { cursor } = pipeline.state.table('notificationQueue').get(meta.name)!
    const events = eventsAfter(pipeline.state, cursor.eventSequence)
    const now = clock.elapsed?.() ?? clock.now()
    const plan = planNotification({ spec, cursor, findings, events, burst: worker.burst, now })
    worker.burst = plan.action === 'wait' ? plan.burst : undefined
    if (plan.action === 'wait') return

    await pipeline.submit(
      admission.plain('QueueNotification', ACTOR, {
        name: meta.name,
        targetUid: meta.uid,
        cursor: plan.cursor,
        changes: plan.changes,
      }),
    )
  }

  async function pass(): Promise<void> {
    const leader = deps.leader()
    await syncWorkers(leader)
    if (!leader || workers.size === 0) return

    const findings = await deps.findings(leader)
    for (const name of workers.keys()) {
      const target = leader.pipeline.state.table('notificationTarget').get(name)
      if (target?.spec.heartbeatSeconds === 0) await queueChanges(leader, target, findings)
    }
  }

  const loop = startReconcileLoop({
    name: 'notifier',
    clock,
    rng,
    periodMs: PERIOD_MS,
    pass,
    onError,
  })

  return {
    async stop() {
      await loop.stop()
      await syncWorkers(undefined)
    },
  }
}

function inputsOf({ pipeline }: Leader, name: string): readonly unknown[] {
  const meta = pipeline.state.table('notificationTarget').get(name)?.meta
  return [
    pipeline,
    meta?.uid,
    meta?.generation,
    pipeline.state.table('notificationSecret').get(name),
  ]
}
