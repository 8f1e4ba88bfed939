/** Who may ask what of apps, and what is told of it; what comes of it is in test/kubernetes. */
import { App, type AppPhase, AppServiceService } from '@keelson/shared/api'
import type { UnaryMethod } from '@keelson/shared/grpc'
import { expect, it } from 'vitest'
import type { ForwardedLayerRequest } from '../kubernetes-client/index.ts'
import { startCluster } from '../tenancy/fixture.ts'

const DB = { kind: 'Postgres', namespace: 'tenant-shop', name: 'db' }
const SHOP = { tenant: 'shop' }

function appNamed(name: string, tenant: string, phase: AppPhase): App {
  const kubernetes = { kind: 'Postgres', namespace: `tenant-${tenant}`, name }
  return App.fromPartial({
    meta: { name, tenant, createdAt: new Date(0), kubernetes },
    status: { phase },
  })
}

/** A cluster with a layer that answers what it is told to, by method. */
async function start(answers: Readonly<Record<string, object>>) {
  const cluster = await startCluster()
  const asked: ForwardedLayerRequest[] = []
  const layer = cluster.layers.accept({
    offer({ id, ...question }) {
      asked.push(question)
      const name = `${question.method.charAt(0).toLowerCase()}${question.method.slice(1)}`
      const method = AppServiceService[name as 'getApp'] as UnaryMethod<unknown, unknown>
      const response = method.responseSerialize(answers[question.method])
      queueMicrotask(() => layer.answered({ id, response }))
      return true
    },
    close: () => undefined,
  })

  const events = () =>
    [...cluster.state.events.values()].filter(({ subject }) => subject.startsWith('app/'))

  return { ...cluster, asked, events }
}

it('filters, sorts and pages apps like other resources', async () => {
  const apps = [appNamed('a', 'shop', 1), appNamed('b', 'shop-web', 4), appNamed('c', 'bank', 3)]
  const { ask, asked } = await start({ ListApps: { apps, nextPageToken: '' } })

  const names = async (question: object) => {
    const page = (await ask('ListApps', question)) as { apps: App[]; totalSize: number }
    return [page.apps.map(({ meta }) => meta!.name).join(), page.totalSize]
  }

  expect(await names({ orderBy: '-status.phase', countTotal: true })).toEqual(['b,c,a', 3])
  expect(await names({ where: ['meta.tenant=shop'], countTotal: true })).toEqual(['a', 1])
  expect(await names({ pageSize: 1, skip: 1, countTotal: true })).toEqual(['b', 3])
  expect(asked, 'one question for all of them').toHaveLength(1)
})

it("only admins can read an app's secret, and each read is recorded in an event that omits the secret's value", async () => {
  const entries = [{ key: 'ann', value: 'correct horse' }]
  const { ask, events, state } = await start({ GetApp: {}, GetAppSecret: { entries } })
  const question = { ...DB, secret: 'postgres-db-credentials' }
  await expect(ask('GetAppSecret', question, { role: 'viewer' })).rejects.toThrow(/role admin/)
  expect(events()).toEqual([])
  expect(await ask('GetAppSecret', question, SHOP)).toEqual({ entries })
  expect(events()).toMatchObject([
    {
      reason: 'AppSecretRead',
      subject: 'app/tenant-shop/Postgres/db',
      actor: 'user/ada',
      tenant: 'shop',
      message: 'Secret postgres-db-credentials of Postgres db was shown',
    },
  ])
  expect(JSON.stringify([...state.events.values()])).not.toContain('horse')

  const withSpec = { ...DB, withSpec: true }
  await expect(ask('GetApp', withSpec, { role: 'viewer' })).rejects.toThrow(/role admin/)
  await ask('GetApp', DB, { role: 'viewer' })
  expect(events()).toHaveLength(1)
  await ask('GetApp', withSpec)
  expect(events().at(-1)?.message).toBe('The spec of Postgres db was shown')
})

it("the app API limits a tenant token to the tenant's namespaces, and names the tenant in its requests to Kubernetes", async () => {
  const { ask, asked, events } = await start({ ApplyApp: { warnings: [] }, GetApp: {} })
  await ask('ApplyApp', { ...DB, namespace: '' }, SHOP)
  await ask('ApplyApp', { ...DB, namespace: 'tenant-shop-web', dryRun: true }, SHOP)
  expect(asked.map(({ tenant }) => tenant)).toEqual(['shop', 'shop'])
  expect(events().map(({ reason, subject }) => `${reason} ${subject}`)).toEqual([
    'AppOrdered app/tenant-shop/Postgres/db',
  ])

  const elsewhere = { ...DB, namespace: 'tenant-bank' }
  await expect(ask('ApplyApp', elsewhere, SHOP)).rejects.toThrow('its descendants')
  await expect(ask('GetApp', elsewhere, SHOP)).rejects.toThrow('app "db" does not exist')
  await expect(ask('GetApp', { ...DB, namespace: 'kube-system' }, SHOP)).rejects.toThrow(
    /not exist/,
  )
  expect(asked).toHaveLength(2)
})
