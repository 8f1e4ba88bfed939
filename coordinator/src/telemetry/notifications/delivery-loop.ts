/** Delivers one target's queued messages in order, or its heartbeats, and retries with backoff. */
import { KeelsonError } from '@keelson/shared/errors'
import type { NotificationTarget } from '@keelson/shared/model'
import {
  type Clock,
  type ReconcileLoop,
  type Rng,
  startReconcileLoop,
} from '@keelson/shared/runtime'
import type { Admission, Notification } from '../../kinds/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { deliveryTo, type Send } from './delivery.ts'

/** The parts of the leader's term that notifications use. */
export interface Leader {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** What a delivery loop needs. */
export interface DeliveryDeps {
  readonly clock: Clock
  readonly rng: Rng
  readonly send: Send
  /** Undefined on a standby. */
  leader(): Leader | undefined
}

/** The actor of the notifier's commands. */
export const ACTOR = 'controller/notifications'

const PERIOD_MS = 1_000
const BACKOFF = { initialMs: 5_000, maximumMs: 300_000 }

/** Errors appear in the target's status, not in the log. */
export function startDeliveryLoop(deps: DeliveryDeps, name: string): ReconcileLoop {
  return startReconcileLoop({
    name: `notification-target/${name}`,
    clock: deps.clock,
    rng: deps.rng,
    periodMs: PERIOD_MS,
    backoff: BACKOFF,
    pass: (signal) => deliverNext(deps, name, signal),
  })
}

async function deliverNext(deps: DeliveryDeps, name: string, signal: AbortSignal): Promise<void> {
  const leader = deps.leader()
  const target = leader?.pipeline.state.table('notificationTarget').get(name)
  if (!leader || !target) return
  if (deps.clock.now() < (target.status.retryAt ?? 0)) return

  const { admission, pipeline } = leader
  const { messages } = pipeline.state.table('notificationQueue').get(name)!
  const message = messages[0] ?? dueHeartbeat(deps, target)
  if (!message) return

  const delivery = deliveryTo(pipeline.state, name, message)

  // The next leader would give an uncommitted message another ID.
  await pipeline.settled()

  const result = await deps.send(delivery, signal)
  const report = { name, targetUid: target.meta.uid, messageId: message.id, result }
  await pipeline.submit(admission.plain('ReportNotificationDelivery', ACTOR, report))
  if (!result.isDelivered) throw new KeelsonError('UNAVAILABLE', result.error)
}

function dueHeartbeat(
  { clock, rng }: DeliveryDeps,
  { meta, spec, status }: NotificationTarget,
): Notification | undefined {
  const time = clock.now()
  // The previous leader's clock may have been ahead.
  const elapsedMs = Math.abs(time - (status.deliveredAt ?? meta.createdAt))
  if (spec.heartbeatSeconds === 0 || elapsedMs < spec.heartbeatSeconds * 1_000) return undefined
  return { id: rng.uuid(), type: 'cluster.heartbeat', time }
}
