/**
 * Apps by the coordinator's own API: what users ask it comes to a real API server by the Kubernetes
 * layer, and what that says comes back.
 */
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { EXIT_CODES } from '../../cli/src/errors/index.ts'
import { API_SERVICE } from '../../cli/src/servers/platform/manifests.ts'
import { examplesAt } from '../docs/example-sites.ts'
import { expectSuccess, prepare, runExample, type Surroundings } from '../docs/run-example.ts'
import { until } from '../programs/index.ts'
import { type Client, clientOf } from './app-client.ts'
import { type Driver, startDriver } from './driver.ts'
import { RELEASES } from './releases.ts'

const SPACE = 'tenant-shop'
const DB = { kind: 'Postgres', namespace: SPACE, name: 'db' }

let driver: Driver
let admin: Client

beforeAll(async () => {
  driver = await startDriver()
  admin = await clientOf(driver.keelson, 'lee', 'admin')
  await driver.kubernetes.kubectl('create', 'namespace', SPACE)

  for (const tenant of ['shop', 'bank']) {
    expect((await driver.keelson.keelson('tenant', 'create', tenant)).code).toBe(0)
  }

  const asked = () =>
    admin('ListApps', {}).then(
      () => true,
      () => undefined,
    )

  await until('the layer, and all kinds', asked)
})

afterAll(() => driver?.[Symbol.asyncDispose]())

it('lists the available app kinds with their fields', async () => {
  const { appKinds } = await admin('ListAppKinds', {})
  expect(appKinds).toContainEqual({
    kind: 'Postgres',
    forTenants: true,
    description: 'A replicated PostgreSQL database with backups.',
  })

  const { appKind } = await admin('GetAppKind', { kind: 'Postgres' })
  expect(JSON.parse(appKind.schema).properties.size.description).toBe('Volume size per replica.')
  await expect(admin('GetAppKind', { kind: 'Postgers' })).rejects.toMatchObject({
    code: 'NOT_FOUND',
    details: [expect.stringMatching(/^kinds are Bucket, /)],
  })
})

it('validates an app with the API server in a dry run, and then creates it', async () => {
  const spec = JSON.stringify({ replicas: 3, replicsa: 1, users: { ann: {} } })
  const order = { ...DB, spec }
  const { warnings } = await until('the warnings', async () => {
    const answer = await admin('ApplyApp', { ...order, dryRun: true })
    return answer.warnings ? answer : undefined
  })

  expect(warnings).toEqual(['spec.replicsa is not known; did you mean "replicas"?'])
  await expect(admin('GetApp', DB)).rejects.toThrow(`there is no Postgres ${SPACE}/db`)

  const small = { ...DB, spec: '{"replicas":0}', dryRun: true }
  await expect(admin('ApplyApp', small)).rejects.toThrow(/greater than or equal to 1/)

  await admin('ApplyApp', order)

  const shown = await driver.kubernetes.kubectl('get', 'postgres', 'db', '-n', SPACE, '-o', 'json')
  expect(JSON.parse(shown).spec).toMatchObject({ replicas: 3, users: { ann: {} } })
  await expect(admin('ApplyApp', order)).rejects.toThrow(/already exists/)
})

it("reports an app's status and objects", async () => {
  const app = await until('its status', async () => {
    const { apps } = await admin('ListApps', { where: ['status.phase=Blocked'] })
    return apps?.[0]
  })

  expect(app.meta).toMatchObject({ name: 'db', tenant: 'shop' })
  expect(app.status.conditions[0].message).toMatch(/install its operator$/)

  const { app: whole } = await admin('GetApp', DB)
  expect(whole.spec).toBeUndefined()
  expect(whole.status.objects).toContainEqual({
    kind: 'Secret',
    namespace: SPACE,
    name: 'postgres-db-credentials',
  })
})

it('refuses to update an app that was modified after the client read its generation', async () => {
  const { app } = await admin('GetApp', { ...DB, withSpec: true })

  const change = (replicas: number) => {
    const spec = JSON.stringify({ ...JSON.parse(app.spec), replicas })
    return admin('ApplyApp', { ...DB, spec, expectedGeneration: app.meta.generation })
  }

  await change(2)
  await expect(change(4)).rejects.toThrow('Postgres db was modified concurrently')

  const { app: changed } = await admin('GetApp', { ...DB, withSpec: true })
  expect(JSON.parse(changed.spec).replicas).toBe(2)
})

it('neither changes nor deletes an app whose UID is not the expected one', async () => {
  const { app } = await admin('GetApp', { ...DB, withSpec: true })
  const change = { ...DB, spec: app.spec, expectedGeneration: app.meta.generation }

  for (const [method, request] of [
    ['ApplyApp', change],
    ['DeleteApp', DB],
  ] as const) {
    const attempt = (expectedUid: string) =>
      admin(method, { ...request, expectedUid, dryRun: true })

    await expect(attempt('another')).rejects.toThrow('is not the expected resource')
    expect((await attempt(app.meta.uid)).app.meta.uid).toBe(app.meta.uid)
  }
})

it('shows secrets to administrators but not viewers, and records who read them', async () => {
  const question = { ...DB, secret: 'postgres-db-credentials' }
  const { entries } = await admin('GetAppSecret', question)
  expect(entries).toEqual([{ key: 'ann', value: expect.stringMatching(/^\w{20}$/) }])

  const { events } = await admin('ListEvents', { subject: `app/${SPACE}/Postgres/db` })
  const last = events.at(-1)
  expect([last.reason, last.actor]).toEqual(['AppSecretRead', 'user/lee'])

  const viewer = await clientOf(driver.keelson, 'eve', 'viewer')
  await expect(viewer('GetAppSecret', question)).rejects.toThrow(/may not call GetAppSecret/)
  await expect(viewer('GetApp', { ...DB, withSpec: true })).rejects.toThrow(/may not call GetApp/)

  const other = { ...DB, secret: 'postgres-db.passwords' }
  await expect(admin('GetAppSecret', other)).rejects.toThrow(/has no Secret/)
})

it("limits a tenant's token to that tenant's apps", async () => {
  const [shop, bank] = await Promise.all([
    clientOf(driver.keelson, 'ann', 'admin', 'shop'),
    clientOf(driver.keelson, 'bob', 'admin', 'bank'),
  ])

  expect((await shop('ListApps', {})).apps).toHaveLength(1)
  expect((await shop('GetApp', { ...DB, namespace: '' })).app.meta.name).toBe('db')
  expect((await bank('ListApps', {})).apps ?? []).toEqual([])
  await expect(bank('GetApp', DB)).rejects.toThrow(/does not exist/)
  await expect(bank('DeleteApp', DB)).rejects.toThrow(/does not exist/)

  const monitoring = { ...DB, kind: 'Monitoring', spec: '{}', dryRun: true }
  await expect(shop('ApplyApp', monitoring)).rejects.toThrow(/only cluster administrators/)
})

it('lists the components of installed bundles with their state', async () => {
  expect((await admin('ListBundleComponents', {})).components ?? []).toEqual([])
  const { apply, kubectl } = driver.kubernetes
  await apply(RELEASES)

  // Waiting for a condition fails at once while a CRD has none.
  for (const state of ['jsonpath={.status.conditions[0].type}', 'condition=Established']) {
    await kubectl('wait', `--for=${state}`, 'crd', RELEASES.metadata.name, '--timeout=5m')
  }

  const labels = { 'keelson.io/bundle': 'paas-full' }
  const metadata = { name: 'cert-manager', namespace: 'default', labels }
  const release = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', metadata }
  await apply({ ...release, spec: { suspend: true } })

  const { components } = await admin('ListBundleComponents', {})
  expect(components).toMatchObject([{ name: 'cert-manager', state: 'COMPONENT_STATE_SUSPENDED' }])
})

it('deletes an app, but not in a dry run', async () => {
  await admin('DeleteApp', { ...DB, dryRun: true })
  await admin('GetApp', DB)
  await admin('DeleteApp', DB)
  await until('it to go', async () => {
    const { apps = [] } = await admin('ListApps', {})
    return apps.length === 0 ? true : undefined
  })
})

it('runs the documented examples of the "keelson app" commands', async () => {
  const config = join(driver.keelson.directory, 'config.yaml')
  const surroundings: Surroundings = { site: 'apps', config, localize: (line) => line }
  const { create, wait, other } = Object.groupBy(
    await examplesAt('apps'),
    (line) => /^app (create|wait) /.exec(line)?.[1] ?? 'other',
  )

  await expectSuccess(surroundings, create!)

  await prepare(surroundings, `app create ${SPACE}/Postgres/db --set users.ann={} --no-wait`)
  await until('its Secret', async () => (await admin('GetApp', DB)).app.status?.objects?.[0])
  await expectSuccess(surroundings, other!)

  // Without its operator, the database never becomes ready.
  for (const line of wait!) {
    expect((await runExample(surroundings, line))?.code, line).toBe(EXIT_CODES.timedOut)
  }

  await prepare(surroundings, `app delete ${SPACE}/Postgres/db`)
})

const cli = (line: string) => driver.keelson.keelson(...line.split(' '))

it("issues a new tenant's kubeconfig, which works only in its namespace and until revoked", async () => {
  const { directory, kubectl, server } = driver.kubernetes
  await cli('tenant create fresh --memory 1GiB')

  const issued = await cli(`tenant kubeconfig create fresh --api-server ${server}`)
  expect(issued.code, issued.stderr).toBe(0)

  const file = join(directory, 'fresh.conf')
  await writeFile(file, issued.stdout)

  const asTenant = (...args: string[]) => kubectl('--kubeconfig', file, ...args)
  expect(await asTenant('get', 'resourcequota')).toContain('tenant-quota')
  expect(await asTenant('auth', 'can-i', 'create', 'postgreses')).toBe('yes\n')
  await expect(asTenant('get', 'postgreses', '-n', 'tenant-bank')).rejects.toThrow('Forbidden')

  const asLayer = '--as=system:serviceaccount:keelson-csi:keelson-kubernetes'
  for (const namespace of ['default', 'kube-system']) {
    await expect(kubectl('create', 'token', 'default', '-n', namespace, asLayer)).rejects.toThrow(
      'forbidden',
    )
  }

  const { events } = await admin('ListEvents', { subject: 'tenant/fresh' })
  expect(events).toContainEqual(expect.objectContaining({ reason: 'KubeconfigIssued' }))

  await kubectl('delete', 'serviceaccount', 'tenant-fresh', '-n', 'tenant-fresh')
  await until('the token to be refused', () =>
    asTenant('get', 'resourcequota').then(
      () => undefined,
      ({ message }) => /logged in/.test(message) || undefined,
    ),
  )
})

it('gives the reason when it refuses to issue a kubeconfig, and issues none in a dry run', async () => {
  const request = { tenant: 'bank', apiServer: driver.kubernetes.server }
  const issue = (fields: object) => admin('CreateKubeconfig', { ...request, ...fields })
  expect(await issue({ dryRun: true })).toEqual({})
  await expect(issue({ tenant: 'nobody' })).rejects.toThrow('does not exist')
  await expect(issue({ validForSeconds: 60 })).rejects.toThrow('at least 10 minutes')
  await expect(issue({ apiServer: 'http://127.0.0.1' })).rejects.toThrow('is not a URL such as')
  await expect(issue({ apiServer: '' })).rejects.toThrow('advertises no address')
})

it("gives a tenant's admin a kubeconfig with no more than an admin's rights, for a day", async () => {
  const { directory, kubectl, server } = driver.kubernetes
  const request = { tenant: 'bank', apiServer: server }
  const own = await clientOf(driver.keelson, 'bea', 'admin', 'bank')

  const file = join(directory, 'bank.conf')
  await writeFile(file, (await own('CreateKubeconfig', request)).kubeconfig)

  const can = (action: string) =>
    kubectl('--kubeconfig', file, 'auth', 'can-i', ...action.split(' ')).catch(() => 'no\n')

  expect(await can('create postgreses')).toBe('yes\n')

  for (const action of ['create tenants', 'create monitorings', `get postgreses -n ${SPACE}`]) {
    expect(await can(action), action).toBe('no\n')
  }

  await expect(own('CreateKubeconfig', { ...request, validForSeconds: 86_401 })).rejects.toThrow(
    'at most a day',
  )
  await expect(own('CreateKubeconfig', { ...request, tenant: 'shop' })).rejects.toMatchObject({
    code: 'NOT_FOUND',
  })

  const viewer = await clientOf(driver.keelson, 'vic', 'viewer', 'bank')
  await expect(viewer('CreateKubeconfig', request)).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  })
})

it("names the API servers' common address in a kubeconfig, although their certificate lacks it", async () => {
  const { apply, directory, kubectl, server } = driver.kubernetes
  const port = Number(new URL(server).port)

  // Stands in for MetalLB and kube-proxy.
  const balancer = createServer((client) => {
    pipeline(client, connect(port, '127.0.0.1'), client, () => undefined)
  })

  await once(balancer.listen(port, '127.0.0.9'), 'listening')
  onTestFinished(() => void balancer.close())

  const service = ['service/keelson-api', '-n', 'kube-system']
  const patch = (change: object, ...flags: string[]) =>
    kubectl('patch', ...service, '--type=merge', '--patch', JSON.stringify(change), ...flags)

  await apply(API_SERVICE)
  await patch({ spec: { ports: [{ name: 'https', port }] } })
  await patch(
    { status: { loadBalancer: { ingress: [{ ip: '127.0.0.9' }] } } },
    '--subresource=status',
  )

  const file = join(directory, 'common.conf')
  const { kubeconfig } = await admin('CreateKubeconfig', { tenant: 'bank' })
  await writeFile(file, kubeconfig)
  await kubectl('delete', ...service)

  expect(kubeconfig).toContain(`https://127.0.0.9:${port}`)
  expect(await kubectl('--kubeconfig', file, 'auth', 'whoami')).toContain(':tenant-bank:')
})

it('creates an app from the CLI, waits for it, shows its credentials, changes and deletes it', async () => {
  // Apps request this, and kwok's nodes have none.
  const patch = JSON.stringify({ status: { allocatable: { 'ephemeral-storage': '1Ti' } } })
  await driver.kubernetes.kubectl(
    'patch',
    'node',
    driver.keelson.node,
    '--subresource=status',
    '-p',
    patch,
  )

  const app = 'tenant-bank/NATS/bus'
  const file = join(driver.kubernetes.directory, 'bus.yaml')
  await writeFile(file, '\ufeffreplicas: 1\r\njetstream: { enabled: false }\r\n')

  const created = await cli(`app create ${app} -f ${file} --set users.ann={} -o json --timeout 3m`)
  expect(created.code, created.stdout + created.stderr).toBe(0)
  expect(created.json().app.status.phase).toBe('APP_PHASE_READY')

  const { stdout } = await cli(`app credentials show ${app}`)
  expect(stdout).toContain('.tenant-bank.svc:4222')
  expect(stdout).toMatch(/ann:? +\w{20}/)

  expect(await cli(`app update ${app} --set users.ann=null --set users.bob={}`)).toMatchObject({
    code: 0,
  })

  const { secrets } = (await cli(`app credentials show ${app} -o json`)).json()
  expect(Object.values(secrets)).toEqual([{ bob: expect.stringMatching(/^\w{20}$/) }])

  expect((await cli(`app delete ${app} --dry-run`)).stdout).toContain('would be deleted')
  expect(await cli(`app wait ${app}`)).toMatchObject({ code: 0 })
  expect(await cli(`app delete ${app}`)).toMatchObject({ code: 0 })
  expect((await cli(`app show ${app}`)).stderr).toContain('there is no NATS')

  // The tenant has no quota, and the app is gone.
  const used = { cpuHours: expect.toSatisfy((hours) => hours > 0) }
  const usageBy = async (by: string) =>
    (await cli(`usage show bank --by ${by} -o json`)).json().usage

  expect(await usageBy('app')).toContainEqual(expect.objectContaining({ app, ...used }))
  await expect.poll(() => usageBy('tenant')).toContainEqual(expect.objectContaining(used))
})

it('names what blocks an app when the wait for its readiness ends', async () => {
  const app = 'tenant-bank/Postgres/db'
  expect(await cli(`app create ${app} --no-wait`)).toMatchObject({ code: 0 })

  await until('the cause', async () => {
    const { code, stderr } = await cli(`app wait ${app} --timeout 2s`)
    expect(code).not.toBe(0)
    return /is not ready after.*install its operator/s.test(stderr) || undefined
  })
})

it('gives a database an address that only the routers of its own tenant may reach', async () => {
  const { kubectl } = driver.kubernetes
  const slowly = { interval: 500, timeout: 60_000 }
  const specOf = async (object: string) =>
    JSON.parse(await kubectl('get', object, '-n', SPACE, '-o', 'json')).spec

  const ranges = async () => (await specOf('service/vms')).loadBalancerSourceRanges

  async function succeed(line: string): Promise<string> {
    const { code, stderr, stdout } = await cli(line)
    expect(code, stderr).toBe(0)
    return stdout
  }

  await kubectl(
    'create',
    'configmap',
    'keelson-apps',
    '-n',
    'keelson-csi',
    '--from-literal=podSubnet=10.244.0.0/16',
  )
  await kubectl('create', 'service', 'clusterip', 'vms', '--tcp=5432', '-n', SPACE)
  await kubectl('label', 'service/vms', 'keelson.io/vm-access=true', '-n', SPACE)
  await expect.poll(ranges, slowly).toEqual(['255.255.255.255/32'])
  expect((await specOf('service/vms')).ports[0]).not.toHaveProperty('nodePort')
  await expect
    .poll(() => specOf('networkpolicy/vms.load-balancer'), slowly)
    .toMatchObject({
      podSelector: { matchLabels: { app: 'vms' } },
      ingress: [{ from: [{ ipBlock: { except: ['10.244.0.0/16'] } }], ports: [{ port: 5432 }] }],
    })

  await succeed(
    'network create public --physical public --bridge br-public --subnet 192.0.2.0/24 --share',
  )

  for (const tenant of ['bank', 'shop']) {
    await succeed(`network create ${tenant}-lan --subnet 10.1.0.0/24 --tenant ${tenant}`)
    await succeed(
      `router create ${tenant} --network ${tenant}-lan --external-network public --tenant ${tenant}`,
    )
  }

  const [address] = /192\.0\.2\.\d+/.exec(await succeed('router show shop --tenant shop'))!
  await expect.poll(ranges, slowly).toEqual([`${address}/32`])

  await succeed('router delete shop --tenant shop')
  await expect.poll(ranges, slowly).toEqual(['255.255.255.255/32'])
})

it('reports that no Kubernetes layer is connected', async () => {
  const layer = driver.containers.get('keelson')!
  await layer.stop()
  await until('its absence', () =>
    admin('ListAppKinds', {}).then(
      () => undefined,
      ({ message }) => /no Kubernetes layer is connected/.test(message) || undefined,
    ),
  )
})
