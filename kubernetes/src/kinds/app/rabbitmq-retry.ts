/**
 * Makes RabbitMQ's topology operator retry. It does not watch the servers, and its backoff grows
 * to 17 minutes while they start or are down.
 */
import { ifFound } from '@keelson/shared/errors'
import type { ControllerContext } from '../context.ts'
import { appObjectKey, type LiveObjects } from './live.ts'
import type { OwnerApp } from './objects.ts'
import type { ObjectWithStatus } from './rollout.ts'

const GROUP = 'rabbitmq.com/v1beta1'
const RETRIED_AT = 'apps.keelson.io/retried-at'
/** Each retry also reconciles the app, which would otherwise retry in a loop. */
const INTERVAL_MS = 20_000

/** Annotates the users, virtual hosts and permissions that failed or wait for their deletion. */
export async function retryRabbitMqTopology(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  live: Pick<LiveObjects, 'get' | 'kindOf'>,
  { namespace, recorded }: Pick<OwnerApp, 'namespace' | 'recorded'>,
): Promise<void> {
  for (const named of recorded.filter(({ apiVersion }) => apiVersion === GROUP)) {
    const kind = await live.kindOf(named)
    const object = await live.get({ ...named, metadata: { name: named.name } }, namespace)
    if (!kind || !object || !isDue(object as ObjectWithStatus, now())) continue
    const metadata = { annotations: { [RETRIED_AT]: new Date(now()).toISOString() } }
    await ifFound(api.patch(kind, appObjectKey(kind, namespace, named.name), { metadata }))
  }
}

function isDue({ metadata, status }: ObjectWithStatus, now: number): boolean {
  // The RabbitmqCluster has no such condition.
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  if (!ready || (ready.status === 'True' && !metadata.deletionTimestamp)) return false
  return now - (Date.parse(metadata.annotations?.[RETRIED_AT] ?? '') || 0) >= INTERVAL_MS
}
