/** `keelson app wait`, and the waiting of the commands that change an app. */
import {
  type App,
  AppPhase,
  AppServiceService,
  GetAppResponse,
  WatchType,
} from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { type Wait, type WatchStep, waitFor } from '../../client/index.ts'
import { detailView } from '../../resource/index.ts'
import { defineVerb, type Session, type Verb } from '../../verb/index.ts'
import { appKind, messageOf, qualifiedAppName } from './kind.ts'
import { appArgument, parseAppReference } from './reference.ts'

/** A first start pulls images and initializes volumes. */
const DEFAULT_WAIT_MS = 600_000
const POLL_MS = 1_000

/** `app wait`. */
export const wait: Verb = defineVerb({
  name: 'wait',
  summary: 'wait until an app is ready',
  description: 'Shows what blocks the app. --timeout defaults to 10 minutes.',
  args: { app: appArgument },
  examples: ['app wait tenant-shop/Postgres/db --timeout 5m'],
  async run({ args, session }) {
    const app = await waitUntilReady(session, args.app)
    await session.print(detailView(appKind, app, GetAppResponse.toJSON({ app })))
  },
})

/** Waits for the app with this ID. */
export async function waitUntilReady(session: Session, id: string): Promise<App> {
  const request = { ...parseAppReference(id), withSpec: false }
  const client = await session.client()
  const { app } = await client.call(AppServiceService.getApp, request)
  return waitForApp(session, app!, 'ready')
}

/** Returns the last state seen. Raises the errors of `waitFor`. */
export function waitForApp(session: Session, initial: App, goal: 'gone' | 'ready'): Promise<App> {
  const { clock, signal } = session.terminal
  const options = {
    clock,
    progress: session.progress,
    signal,
    timeoutMs: session.givenTimeoutMs ?? DEFAULT_WAIT_MS,
  }

  const untilGone: Wait<App> = {
    subject: `app/${qualifiedAppName(initial)}`,
    initial,
    watch: (_, until) => pollApp(session, initial, until),
    standing(app) {
      if (goal === 'ready' && app.status?.phase === AppPhase.APP_PHASE_BLOCKED) {
        return { summary: 'Blocked', problems: [messageOf(app)] }
      }

      return { summary: messageOf(app) || 'Progressing', problems: [] }
    },
  }

  return waitFor(goal === 'gone' ? untilGone : { ...untilGone, verdict: readyVerdict }, options)
}

function readyVerdict({ status }: App): 'done' | 'waiting' {
  return status?.phase === AppPhase.APP_PHASE_READY ? 'done' : 'waiting'
}

/** The coordinator does not store apps, so it has no watch for them. */
async function* pollApp(
  session: Session,
  initial: App,
  signal: AbortSignal,
): AsyncGenerator<WatchStep<App>> {
  const client = await session.client()
  const request = { ...parseAppReference(qualifiedAppName(initial)), withSpec: false }
  const { resourceVersion, uid } = initial.meta!

  for (;;) {
    await sleep(session.terminal.clock, POLL_MS, signal)
    const app = (await ifFound(client.call(AppServiceService.getApp, request)))?.app

    if (app?.meta?.uid === uid) {
      yield { type: WatchType.WATCH_TYPE_MODIFIED, item: app, resourceVersion }
    } else {
      yield { type: WatchType.WATCH_TYPE_DELETED, item: initial, resourceVersion }
    }
  }
}
