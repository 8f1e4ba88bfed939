/** A whole coordinator over HTTP. How the protocol works is tested where it is. */
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import * as api from '@keelson/shared/api'
import { LAST_KNOWN_HEADER, REVISION_HEADER, type ServiceMethods } from '@keelson/shared/grpc'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startEtcd } from '../store/etcd/fixture.ts'
import type { Coordinator } from './coordinator.ts'
import { createCoordinatorTestbed, send } from './coordinator-fixture.ts'

const METHODS = Object.entries(api as Readonly<Record<string, unknown>>)
  .filter(([name]) => name.endsWith('ServiceService'))
  .flatMap(([, service]) => Object.values(service as ServiceMethods))
  .map(({ path }) => path)
  .filter((path) => path.startsWith('/keelson.v1.'))

/** The methods that a person calls to get a token. */
const SINGLE_SIGN_ON = /\.OidcService\/(GetSignInOptions|(Begin|Finish)(Browser|Device)SignIn)$/

const site = createCoordinatorTestbed()
const { contextFile, start } = site

let coordinator: Coordinator
let ca: string
let admin: string

async function readContext(): Promise<void> {
  ;({ admin, ca } = await site.readContext())
}

beforeAll(async () => {
  coordinator = await start('alone', '--cli-context', contextFile)
  await readContext()
})

afterAll(async () => {
  await coordinator.stop()
  site.remove()
})

function post(
  path: string,
  body: object,
  token?: string,
  { port = coordinator.port, ...more }: { readonly port?: number; readonly recall?: string } = {},
) {
  const headers = {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(more.recall !== undefined && { [LAST_KNOWN_HEADER]: more.recall }),
  }

  return send(`https://127.0.0.1:${port}${path}`, { ca, headers }, body)
}

async function ask(path: string, body: object, token?: string) {
  const response = await post(path, body, token)
  return { status: response.statusCode, answer: JSON.parse(await text(response)) }
}

it('the listener serves every API method, and requires a token for all of them except sign-in', async () => {
  expect(METHODS.length).toBeGreaterThan(80)

  for (const path of METHODS) {
    if (!SINGLE_SIGN_ON.test(path)) {
      expect(await ask(path, {}), path).toMatchObject({ status: 401, answer: { code: 16 } })
    }

    const misspelt = await ask(path, { nonsense: 1 }, admin)
    expect(misspelt.answer.message, path).toMatch(/^in the body nonsense is not known/)
  }
})

it('the OpenAPI document describes every API method', async () => {
  const { answer } = await ask('/openapi.json', {})
  expect(Object.keys(answer.paths).sort()).toEqual(METHODS.toSorted())

  for (const [, name] of JSON.stringify(answer).matchAll(/#\/components\/schemas\/(\w+)/g)) {
    expect(answer.components.schemas[name!], name).toBeDefined()
  }
})

it('an admin can write, and a viewer can only read', async () => {
  const classes = '/keelson.v1.StorageClassService'
  const token = await ask(
    '/keelson.v1.ClusterService/CreateUserToken',
    { user: 'eve', role: 'viewer' },
    admin,
  )

  const viewer = token.answer.token
  const wanted = { name: 'fast', spec: { replicas: 2 } }
  const create = (by: string) => ask(`${classes}/CreateStorageClass`, wanted, by)
  expect(await create(viewer)).toMatchObject({ status: 403, answer: { code: 7 } })
  expect(await create(admin)).toMatchObject({ status: 200 })

  const listed = await ask(`${classes}/ListStorageClasses`, {}, viewer)
  expect(listed.answer.storageClasses).toMatchObject([{ meta: { name: 'fast' } }])

  const watch = await post(`${classes}/WatchStorageClasses`, {}, viewer)
  const lines: object[] = []
  for await (const line of createInterface({ input: watch })) {
    lines.push(JSON.parse(line))
    if (lines.length === 2) break
  }

  watch.destroy()
  expect(lines).toMatchObject([
    { result: { type: 'WATCH_TYPE_ADDED', storageClass: { meta: { name: 'fast' } } } },
    { result: { type: 'WATCH_TYPE_BOOKMARK' } },
  ])
})

it("a tenant token sees only the tenant's own resources", async () => {
  const createTenant = () =>
    ask('/keelson.v1.TenantService/CreateTenant', { name: 'shop', spec: { quota: {} } }, admin)

  // The coordinator makes the root by itself when it begins.
  await expect.poll(async () => (await createTenant()).status).toBe(200)

  const limited = { user: 'lee', role: 'admin', tenant: 'shop' }
  const { answer } = await ask('/keelson.v1.ClusterService/CreateUserToken', limited, admin)
  expect(answer.userToken.tenant).toBe('shop')

  const path = '/keelson.v1.VolumeService/CreateVolume'
  const request = { name: 'cart', spec: { sizeBytes: 1024 ** 3, replicas: 1 } }
  const refused = await ask(path, request, answer.token)
  expect(refused.answer.message).toBe(
    '1 × 1 GiB cannot be placed: no available capacity satisfies its placement rules',
  )
  expect(refused.answer.details[0].report).toBeUndefined()
  expect(await ask('/keelson.v1.NodeService/ListNodes', {}, answer.token)).toMatchObject({
    status: 403,
    answer: { code: 7 },
  })

  // A new tenant with the same name is a different tenant.
  await ask('/keelson.v1.TenantService/DeleteTenant', { name: 'shop' }, admin)
  await createTenant()

  const late = await ask('/keelson.v1.VolumeService/ListVolumes', {}, answer.token)
  expect(late).toMatchObject({ status: 401 })
})

it('a placement error includes the placement report', async () => {
  const spec = { sizeBytes: 1024 ** 3, replicas: 1 }
  const path = '/keelson.v1.VolumeService/CreateVolume'
  const { answer, status } = await ask(path, { name: 'data', spec }, admin)
  expect(status).toBe(429)
  expect(answer.details).toMatchObject([
    {
      reason: 'not-placeable',
      report: { '@type': 'type.googleapis.com/keelson.v1.PlacementReport', subject: 'volume/data' },
    },
  ])
})

it('a standby coordinator answers HTTP 503, but serves stale reads to clients that accept them', async () => {
  await using etcd = await startEtcd()
  const store = ['--store', `etcd://${etcd.endpoint}/http`]
  const leader = await start('leader', ...store, '--cli-context', contextFile)
  await readContext()

  const port = await freePort()
  const next = start('next', ...store, '--listen', `127.0.0.1:${port}`)
  const classes = '/keelson.v1.StorageClassService/ListStorageClasses'
  const ready = () => post('/readyz', {}, undefined, { port }).then(text, () => '')
  await expect.poll(ready).toBe('this coordinator is a standby, not the leader\n')

  const refused = await post(classes, {}, admin, { port })
  expect(refused.resume().statusCode).toBe(503)

  const recalled = await post(classes, {}, admin, { port, recall: '1' })
  expect(recalled.resume()).toMatchObject({
    statusCode: 200,
    headers: { [REVISION_HEADER]: expect.stringMatching(/^\d+$/) },
  })
  await leader.stop()

  const leading = await next
  expect(await ready()).toBe('ready\n')
  await leading.stop()
})
