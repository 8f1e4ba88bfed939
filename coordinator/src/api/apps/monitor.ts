/** Polls the Kubernetes layer for the apps that are not Ready, which can become findings. */
import type { CallContext } from '@keelson/shared/grpc'
import type { App } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import type { ReadonlyTable } from '../../state/index.ts'
import type { UnreadyApp } from '../../telemetry/findings/index.ts'
import type { Term } from '../term.ts'
import { readAllApps } from './app-list.ts'

const PERIOD_MS = 30_000

/** Updates `term.unreadyApps` until `signal` aborts. `context` is that of the layer's stream. */
export async function monitorApps(
  term: Term,
  context: CallContext,
  signal: AbortSignal,
): Promise<void> {
  const { clock, unreadyApps } = term

  while (unreadyApps && !signal.aborted) {
    // The last answer stands while the layer cannot give another.
    const apps = await readAllApps(term, context).catch(() => undefined)
    if (apps) recordUnready(unreadyApps, apps, clock.now())

    await sleep(clock, PERIOD_MS, signal).catch(() => undefined)
  }
}

function recordUnready(
  unready: Map<string, UnreadyApp>,
  apps: ReadonlyTable<App>,
  now: number,
): void {
  const before = new Map(unready)
  unready.clear()

  for (const [id, app] of apps.entries()) {
    if (app.status.phase === 'Ready') continue

    const known = before.get(id)
    const since = known?.app.meta.uid === app.meta.uid ? known.since : unreadySince(app, now)
    unready.set(id, { app, since, seenAt: now })
  }
}

/** The app's own times keep a new leader from counting from zero. */
function unreadySince({ meta, status }: App, now: number): number {
  const unready = status.conditions.find((one) => one.type === 'Ready' && one.status !== 'True')
  return Math.min(now, unready?.lastTransitionAt ?? meta.deletionRequestedAt ?? now)
}
