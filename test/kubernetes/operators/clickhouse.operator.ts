/** The lifecycle of a managed ClickHouse with its real operator. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { until } from '../../programs/index.ts'
import { type Driver, startDriver } from '../driver.ts'
import { lacksClickHouseOperator, startClickHouseOperator } from './clickhouse-operator.ts'
import { giveDisk } from './host.ts'
import { createTenant, SPACE, type Tenant } from './tenant.ts'

const it = test.skipIf(lacksClickHouseOperator('ClickHouse'))

let driver: Driver
let operator: AsyncDisposable
let tenant: Tenant

beforeAll(async () => {
  driver = await startDriver()
  await giveDisk(driver.kubernetes, driver.keelson.node)
  operator = await startClickHouseOperator(driver.kubernetes, SPACE)
  tenant = await createTenant(driver, 'ClickHouse', 'events')
})

afterAll(async () => {
  await operator?.[Symbol.asyncDispose]()
  await driver?.[Symbol.asyncDispose]()
})

const SPEC = {
  size: '64Mi',
  logStorageSize: '64Mi',
  storageClass: 'local',
  users: { ann: {} },
  replicas: 1,
  clickhouseKeeper: { size: '64Mi' },
}

it('the app is ready once the operator has created its servers and Keepers', async () => {
  await tenant.order({ ...SPEC, shards: 2 })
  await tenant.shows(/^events +True +2 of 2 servers are ready +24\.\S+ +2 × 64Mi/)
})

it('the app keeps running while a user is added', async () => {
  const shown = (what: string, path: string) =>
    tenant.kubectl('get', what, '-o', `jsonpath={.items[*].${path}}`)

  const servers = await shown('pods', 'metadata.uid')
  const done = await shown('chi', 'status.taskIDsCompleted')
  await tenant.order({ ...SPEC, shards: 2, users: { ann: {}, bob: {} } })
  await tenant.shows(/bob/, 'get', 'configmaps', '-o', 'yaml')
  await until(
    'the operator',
    async () => ((await shown('chi', 'status.taskIDsCompleted')) === done ? undefined : true),
    600_000,
  )
  expect(await shown('pods', 'metadata.uid')).toBe(servers)
})

it('the app is not ready while one of its servers is down', async () => {
  const pod = 'chi-clickhouse-events-clickhouse-1-0-0'
  const path = `/api/v1/namespaces/${SPACE}/pods/${pod}/status`
  const say = (status: 'False' | 'True') =>
    driver.kubernetes.ask('PATCH', path, { status: { conditions: [{ type: 'Ready', status }] } })

  await say('False')
  await tenant.shows(/^events +False +1 of 2 servers are ready/)
  await say('True')
  await tenant.shows(/^events +True +2 of 2 servers are ready/)
})

it('keeps the data volume of a removed shard until the app is deleted', async () => {
  const data = 'data-volume-template-chi-clickhouse-events-clickhouse-1-0-0'
  await tenant.order({ ...SPEC, shards: 1 })

  // The operator takes disks last, those for logs after those for data.
  await tenant.shows(/NotFound/, 'get', 'pvc', data.replace('data', 'log'))
  await tenant.shows(/^events +True +1 of 1 servers are ready/)

  const conditions = ['clickhouse', 'events', '-o', 'jsonpath={.status.conditions}']
  await tenant.shows(new RegExp(`no server uses ${data} now`), 'get', ...conditions)
  await tenant.shows(/^Bound$/, 'get', 'pvc', data, '-o', 'jsonpath={.status.phase}')
  await tenant.kubectl('delete', 'clickhouse', 'events')
  await tenant.shows(/^$/, 'get', 'pvc,pods', '-o', 'name')
})
