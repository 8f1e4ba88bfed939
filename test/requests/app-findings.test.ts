/** A managed app that stays unready, or whose backups fail, becomes a finding. */
import { PassThrough } from 'node:stream'
import { AppServiceService, ListAppsResponse } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import { expect, it } from 'vitest'
import { layerHandlers } from '../../coordinator/src/api/apps/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

const LAYER = {
  identity: { kind: 'user', user: 'layer', role: 'admin' },
  method: '/keelson.layer.v1.LayerService/AnswerQuestions',
} as unknown as CallContext

/** Connects a layer that lists these apps, and returns the function that disconnects it. */
function connectLayer({ term }: TestCluster, apps: readonly object[]): () => Promise<void> {
  const answers = new PassThrough({ objectMode: true })

  function offer({ id }: { readonly id: bigint }): boolean {
    const value = AppServiceService.listApps.responseSerialize(ListAppsResponse.fromJSON({ apps }))
    return answers.write({ id, result: { $case: 'response', value } })
  }

  const stream = Object.assign(answers, { offer, close: () => answers.end() })
  const session = layerHandlers(term).answerQuestions!(stream as never, LAYER)

  return async () => {
    stream.close()
    await session
  }
}

function app({ clock }: TestCluster, name: string, phase: string, ageMinutes: number): object {
  const time = new Date(clock.now() - ageMinutes * 60_000).toISOString()
  const kubernetes = { kind: 'Postgres', namespace: 'tenant-shop', name }
  const ready = {
    type: 'Ready',
    status: 'CONDITION_STATUS_FALSE',
    message: 'no image',
    lastTransitionAt: time,
  }

  return {
    meta: { name, kubernetes, createdAt: time },
    status: { phase: `APP_PHASE_${phase}`, conditions: [ready] },
  }
}

it('reports a blocked app after 2 minutes and a slow one after 30, until they are ready', async () => {
  await using cluster = await startCluster({ nodeCount: 1 })
  const apps = [app(cluster, 'db', 'BLOCKED', 1.5), app(cluster, 'slow', 'PROGRESSING', 29)]
  const disconnect = connectLayer(cluster, apps)

  async function findingsAfter(seconds: number): Promise<readonly object[]> {
    await cluster.wait(seconds)
    return (await cluster.findings()).filter(({ reason }) => reason === 'AppNotReady')
  }

  expect(await findingsAfter(10)).toEqual([])
  expect(await findingsAfter(30)).toMatchObject([
    { effect: 'no image', command: 'keelson app show tenant-shop/Postgres/db' },
  ])

  await cluster.wait(30)
  await disconnect()
  expect(await findingsAfter(1)).toMatchObject([{ summary: '2 apps are not ready' }])

  connectLayer(cluster, [app(cluster, 'db', 'READY', 60)])
  expect(await findingsAfter(1)).toEqual([])
})

it('reports a ready app whose backups have failed for 10 minutes, until they work', async () => {
  await using cluster = await startCluster({ nodeCount: 1 })

  function appWith(status: string): object {
    const lastTransitionAt = new Date(cluster.clock.now() - 9.5 * 60_000).toISOString()
    const message = 'backups fail: denied'
    const conditions = [{ type: 'BackupsFailing', status, message, lastTransitionAt }]
    return { ...app(cluster, 'db', 'READY', 60), status: { phase: 'APP_PHASE_READY', conditions } }
  }

  async function findingsAfter(seconds: number): Promise<readonly object[]> {
    await cluster.wait(seconds)
    return (await cluster.findings()).filter(({ reason }) => reason.startsWith('App'))
  }

  const disconnect = connectLayer(cluster, [appWith('CONDITION_STATUS_TRUE')])
  expect(await findingsAfter(10)).toEqual([])
  expect(await findingsAfter(30)).toMatchObject([
    {
      summary: 'App tenant-shop/Postgres/db is not being backed up',
      effect: 'backups fail: denied',
    },
  ])

  await disconnect()
  connectLayer(cluster, [appWith('CONDITION_STATUS_FALSE')])
  expect(await findingsAfter(1)).toEqual([])
})
