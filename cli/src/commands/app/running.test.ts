import { App, AppPhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

const DB = App.fromPartial({
  meta: { name: 'db', kubernetes: { kind: 'Postgres', namespace: 'tenant-shop', name: 'db' } },
  spec: '{"replicas":2}',
  status: {
    phase: AppPhase.APP_PHASE_BLOCKED,
    conditions: [
      { type: 'Ready', message: 'the cluster has no operator' },
      { type: 'Warning', message: 'exposed' },
    ],
    testStatus: 'Tested',
  },
})

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

it('"app list" fetches every page of apps, and "app show" prints a single app', async () => {
  const asked: string[] = []
  cluster.services.apps = {
    async listApps({ orderBy, pageToken, where }) {
      asked.push([orderBy, pageToken, ...where].join())
      return { apps: [DB], nextPageToken: pageToken === '' ? 'more' : '', totalSize: undefined }
    },
    async getApp({ kind, name, namespace }) {
      if (name === 'db') return { app: DB }
      throw new KeelsonError('NOT_FOUND', `there is no ${kind} ${namespace}/${name}`)
    },
  } as typeof cluster.services.apps & object

  const listed = await cluster.run('app list --where meta.tenant=shop')
  expect(asked).toEqual(['-status.phase,,meta.tenant=shop', '-status.phase,more,meta.tenant=shop'])
  expect(listed.stdout.match(/tenant-shop\/Postgres\/db +Blocked/g)).toHaveLength(2)
  expect(listed.stdout).toMatch(/Tested +the cluster has no operator; exposed/)

  const shown = await cluster.run('app show tenant-shop/Postgres/db')
  expect(shown.stdout).toContain('{"replicas":2}')
  expect((await cluster.run('app show tenant-shop/Postgres/no')).stderr).toContain('there is no')
  expect((await cluster.run('app show db')).stderr).toContain(
    'expected namespace/kind/name, such as tenant-shop/Postgres/db',
  )
})
