/** Polls the Kubernetes layer for the apps that can become findings, and for deleted ones. */
import type { CallContext } from '@keelson/shared/grpc'
import type { App } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import type { ReadonlyTable, RecordTypes } from '../../state/index.ts'
import { backupFailure, type TroubledApp } from '../../telemetry/findings/index.ts'
import type { Term } from '../term.ts'
import { readAllApps } from './app-list.ts'

const PERIOD_MS = 30_000

/** Updates `term.troubledApps` until `signal` aborts. `context` is that of the layer's stream. */
export async function monitorApps(
  term: Term,
  context: CallContext,
  signal: AbortSignal,
): Promise<void> {
  const { clock, troubledApps } = term

  while (troubledApps && !signal.aborted) {
    // An app that is reported during the call may be missing from its answer.
    const known = [...term.pipeline.state.table('managedApp').values()]

    // The last answer stands while the layer cannot give another.
    const apps = await readAllApps(term, context).catch(() => undefined)
    if (apps) {
      recordTroubled(troubledApps, apps, clock.now())
      await forgetApps(
        term,
        known.filter(({ meta }) => !apps.has(meta.name)),
      )
    }

    await sleep(clock, PERIOD_MS, signal).catch(() => undefined)
  }
}

/** The layer cannot report an app that was deleted while it was down. */
async function forgetApps(
  { admission, pipeline }: Term,
  gone: readonly RecordTypes['managedApp'][],
): Promise<void> {
  for (const { meta } of gone) {
    if (pipeline.state.table('managedApp').get(meta.name)?.meta.uid !== meta.uid) continue

    // The next poll tries again.
    const command = admission.plain('ForgetApp', 'controller/apps', { app: meta.name })
    await pipeline.submit(command).catch(() => undefined)
  }
}

function recordTroubled(
  troubled: Map<string, TroubledApp>,
  apps: ReadonlyTable<App>,
  now: number,
): void {
  const before = new Map(troubled)
  troubled.clear()

  for (const [id, app] of apps.entries()) {
    const known = before.get(id)
    const since = known?.app.meta.uid === app.meta.uid ? known.unreadySince : undefined

    if (app.status.phase !== 'Ready') {
      troubled.set(id, { app, unreadySince: since ?? unreadySince(app, now), seenAt: now })
    } else if (backupFailure(app)) {
      troubled.set(id, { app, seenAt: now })
    }
  }
}

/** The app's own times keep a new leader from counting from zero. */
function unreadySince({ meta, status }: App, now: number): number {
  const unready = status.conditions.find((one) => one.type === 'Ready' && one.status !== 'True')
  return Math.min(now, unready?.lastTransitionAt ?? meta.deletionRequestedAt ?? now)
}
