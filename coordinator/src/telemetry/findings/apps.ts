/** Reports managed apps that stay unready. They are in Kubernetes, not in the cluster state. */
import type { App } from '@keelson/shared/model'
import { notReady, SETUP_DELAY_MS, TRANSFER_DELAY_MS } from '../../kinds/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** An app that was not Ready when the Kubernetes layer was last asked. */
export interface UnreadyApp {
  readonly app: App
  readonly since: number
  readonly seenAt: number
}

/** A finding outlasts a restart of the layer, but not its removal. */
const VALID_MS = 600_000

/** `apps` are by "tenant-shop/Postgres/db". */
export function appFinding(
  apps: ReadonlyMap<string, UnreadyApp> | undefined,
  now: number,
): FindingGroup {
  const cases = [...(apps ?? [])].flatMap(([id, { app, seenAt, since }]) => {
    const { conditions, phase } = app.status
    // A new app has to download its images.
    const delayMs = phase === 'Blocked' ? SETUP_DELAY_MS : TRANSFER_DELAY_MS
    if (seenAt - since < delayMs || now - seenAt > VALID_MS) return []

    const cause = conditions.find(({ status, type }) => type === 'Ready' && status !== 'True')
    return { subject: `app/${id}`, since, message: cause?.message || `it is ${phase}` }
  })

  return {
    ...notReady('AppNotReady', 'app'),
    command: 'keelson app show {}',
    commandOfMany: 'keelson app list',
    cases,
  }
}
