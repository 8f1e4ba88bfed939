/**
 * Makes operators retry what failed while an app's servers were down. RabbitMQ's topology operator
 * backs off for up to 17 minutes, and an outage ends the periodic pass of Strimzi's user operator.
 */
import { ifFound } from '@keelson/shared/errors'
import type { ControllerContext } from '../context.ts'
import { appObjectKey, type LiveObjects } from './live.ts'
import type { OwnerApp } from './objects.ts'
import type { ObjectWithStatus } from './rollout.ts'

const KINDS = /^(rabbitmq\.com\/\w+ (User|Vhost|Permission)|kafka\.strimzi\.io\/\w+ KafkaUser)$/
const RETRIED_AT = 'apps.keelson.io/retried-at'
/** Each retry also reconciles the app, which would otherwise retry in a loop. */
const INTERVAL_MS = 20_000

/** Annotates the objects that failed or wait for their deletion. */
export async function retryFailedObjects(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  live: Pick<LiveObjects, 'get' | 'kindOf'>,
  { namespace, recorded }: Pick<OwnerApp, 'namespace' | 'recorded'>,
): Promise<void> {
  for (const named of recorded.filter((one) => KINDS.test(`${one.apiVersion} ${one.kind}`))) {
    const kind = await live.kindOf(named)
    const object = await live.get({ ...named, metadata: { name: named.name } }, namespace)
    if (!kind || !object || !isDue(object as ObjectWithStatus, now())) continue

    const metadata = { annotations: { [RETRIED_AT]: new Date(now()).toISOString() } }
    await ifFound(api.patch(kind, appObjectKey(kind, namespace, named.name), { metadata }))
  }
}

function isDue({ metadata, status }: ObjectWithStatus, now: number): boolean {
  if (!status?.conditions) return false

  const isReady = status.conditions.some((one) => one.type === 'Ready' && one.status === 'True')
  if (isReady && !metadata.deletionTimestamp) return false
  return now - (Date.parse(metadata.annotations?.[RETRIED_AT] ?? '') || 0) >= INTERVAL_MS
}
