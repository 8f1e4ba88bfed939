/** The rules that hold for every app, on a real API server with the shipped RBAC. */

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { App, AppObject } from '@keelson/shared/apps'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { type Ask, createAsk } from './api.ts'
import { atLimits } from './app-limits.ts'
import { type Driver, startDriver } from './driver.ts'
import { giveDisk } from './operators/host.ts'
import { APPS, everything, objectsOf, SPACE } from './orders.ts'
import { schemalessDefinition } from './published-kinds.ts'

const GROUP = 'apps.cozystack.io/v1alpha1'
const CORE = `/api/v1/namespaces/${SPACE}`
const POLL = { interval: 250 }

let driver: Driver
let ask: Ask

const pathOf = (kind: string, name = '') =>
  `/apis/${GROUP}/namespaces/${SPACE}/${APPS.find((app) => app.kind === kind)!.plural}/${name}`

const codeOf = async (path: string, as = ask) => (await as('GET', path)).status
const untilExists = (path: string) =>
  vi.waitUntil(async () => (await codeOf(path)) === 200, { ...POLL, timeout: 800_000 })

const manifest = (kind: string, name: string, spec: unknown) => ({
  apiVersion: GROUP,
  kind,
  metadata: { name },
  spec,
})

async function create(path: string, object: object): Promise<void> {
  const { body, status } = await ask('POST', path, object)
  expect(status, body.message).toBe(201)
}

const order = (kind: string, name: string, spec: object) =>
  create(pathOf(kind), manifest(kind, name, spec))

/** Polls "Reason: message" of the current generation's Ready condition. */
function expectState(kind: string, name: string) {
  return expect.poll(async () => {
    const { metadata, status } = (await ask('GET', pathOf(kind, name))).body
    if (status?.observedGeneration !== metadata.generation) return ''
    return `${status.conditions[0].reason}: ${status.conditions[0].message}`
  }, POLL)
}

async function accountOf(namespace: string, name: string): Promise<Ask> {
  const { directory, kubectl, server } = driver.kubernetes
  const token = (await kubectl('create', 'token', name, '--namespace', namespace)).trim()
  const authority = await readFile(join(directory, 'ca.crt'), 'utf8')
  return createAsk({ authority, server, token })
}

const discover = async (apiVersion: string): Promise<readonly Resource[]> =>
  (await ask('GET', apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`)).body.resources ?? []

interface Resource {
  readonly kind: string
  readonly name: string
  readonly namespaced: boolean
}

/** Collection paths by "apiVersion kind". */
const collections = new Map<string, string>()

beforeAll(async () => {
  driver = await startDriver()
  await giveDisk(driver.kubernetes, driver.keelson.node)
  ask = driver.kubernetes.ask

  const kinds = new Map(
    everything().map(({ object }) => [`${object.apiVersion} ${object.kind}`, object]),
  )

  for (const [key, { apiVersion, kind }] of kinds) {
    const known = (await discover(apiVersion)).find((one) => one.kind === kind)
    // operators.test.ts checks these objects against their operators' schemas.
    const definition = schemalessDefinition(apiVersion, kind)
    if (!known) await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition)

    const root = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`
    const scope = known?.namespaced === false ? '' : `/namespaces/${SPACE}`
    collections.set(key, `${root}${scope}/${known?.name ?? definition.spec.names.plural}`)
  }

  const tenants = `/apis/${GROUP}/namespaces/tenant-root/tenants`
  await untilExists(`${tenants}/root`)

  for (const name of ['shop', 'other']) {
    await create(tenants, manifest('Tenant', name, {}))
    const account = `/api/v1/namespaces/tenant-${name}/serviceaccounts/tenant-${name}`
    await untilExists(account)
  }

  for (const { kind } of APPS) await untilExists(pathOf(kind))
})

afterAll(() => driver?.[Symbol.asyncDispose]())

/** A definition's `refusals`, such as that of overlapping subnets, start with the field. */
function objectsUnlessRefused(app: App, spec: App['example']): readonly AppObject[] {
  try {
    return objectsOf(app, 'a', spec)
  } catch (error) {
    if ((error as Error).message.startsWith('spec.')) return []
    throw error
  }
}

it("the API server accepts the objects generated for each app's example spec, also with each field at its limits", async () => {
  const layer = await accountOf('keelson-csi', 'keelson-kubernetes')
  const problems = new Set<string>()
  const checked = new Set<string>()
  for (const app of APPS) {
    const variants = [{ path: 'example', value: app.example }, ...atLimits(app.schema, app.example)]
    let accepted = 0
    for (const { path, value } of variants) {
      const answer = await ask(
        'POST',
        `${pathOf(app.kind)}?dryRun=All`,
        manifest(app.kind, 'a', value),
      )
      if (answer.status === 422 && path !== 'example' && !/cost/.test(answer.body.message)) continue

      expect(answer.status, `${app.kind} ${path}: ${answer.body.message}`).toBe(201)
      accepted++

      // Of objects that differ only in a number, the last has the longest name.
      const objects = objectsUnlessRefused(app, answer.body.spec).map(
        (one) => [`${one.kind} ${one.metadata.name.replaceAll(/\d/g, '')}`, one] as const,
      )

      for (const object of new Map(objects).values()) {
        const text = JSON.stringify(object)
        if (checked.has(text)) continue

        checked.add(text)

        const collection = collections.get(`${object.apiVersion} ${object.kind}`)

        // The layer may bind only a role that exists, so roles are really created.
        const isRole = object.kind.endsWith('Role')
        if (isRole) await ask('DELETE', `${collection}/${object.metadata.name}`)

        const query = `fieldValidation=Strict${isRole ? '' : '&dryRun=All'}`
        const { body, status } = await layer('POST', `${collection}?${query}`, object)
        if (status !== 201) problems.add(`${app.kind} ${path}: ${object.kind}: ${body.message}`)
      }
    }

    expect(accepted, app.kind).toBeGreaterThan(variants.length / 3)
  }

  expect([...problems]).toEqual([])
})

it('names the field to set when a VPN has no address', async () => {
  await order('VPN', 'office', { host: '', replicas: 1, users: { ann: {} }, externalIPs: [] })
  await expectState('VPN', 'office').toMatch(/1 of 1 servers are ready, .* set spec.host/)
  await ask('PATCH', pathOf('VPN', 'office'), { spec: { host: 'vpn.example.org' } })
  await expectState('VPN', 'office').toMatch(/^Ready/)
})

it("lets a tenant and its ancestors read an app's credentials, and no other Secret", async () => {
  const urls = `${CORE}/secrets/vpn-office-urls`
  const tenant = await accountOf(SPACE, SPACE)
  await expect.poll(() => codeOf(urls, tenant), POLL).toBe(200)
  expect(await codeOf(urls, await accountOf('tenant-root', 'tenant-root'))).toBe(200)
  expect(await codeOf(urls, await accountOf('tenant-other', 'tenant-other'))).toBe(403)
  expect(await codeOf(`${CORE}/secrets/vpn-office.passwords`, tenant)).toBe(403)
  expect(await codeOf(`${CORE}/secrets`, tenant)).toBe(403)

  const readAs = (level: string) =>
    driver.kubernetes.kubectl('get', '--raw', urls, '--as=ann', `--as-group=${SPACE}-${level}`)

  await readAs('use')
  await expect(readAs('view')).rejects.toThrow(/Forbidden/)
})

it('an app is not ready while its old pods still serve, and its status names the quota that blocks the new pods', async () => {
  await create(`${CORE}/resourcequotas`, { metadata: { name: 'few' }, spec: { hard: { pods: 1 } } })

  // The API server enforces a quota only after its controller has written the status.
  await expect
    .poll(() => ask('GET', `${CORE}/resourcequotas/few`), POLL)
    .toHaveProperty('body.status.used.pods')
  await ask('PATCH', pathOf('VPN', 'office'), { spec: { users: { ann: null, bob: {} } } })
  await expectState('VPN', 'office').toMatch(/^QuotaExceeded: .*exceeded quota: few/)
  await ask('DELETE', `${CORE}/resourcequotas/few`)
  await expectState('VPN', 'office').toMatch(/^Ready/)
})

it("an app's status names a PersistentVolumeClaim that is pending", async () => {
  await order('Qdrant', 'lost', { storageClass: 'absent' })
  await expectState('Qdrant', 'lost').toMatch(
    /^ClaimPending: claim qdrant-lost.*"absent" not found/,
  )
})

it("recreates an app's Backup object to change an immutable field, even if the update of its MariaDB object is refused", async () => {
  const group = 'k8s.mariadb.com'
  const immutable = { rule: 'self == oldSelf', message: 'field is inmutable' }
  const field = { type: 'string', maxLength: 200, 'x-kubernetes-validations': [immutable] }
  const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  for (const [kind, path] of [
    ['Backup', 'spec.storage.s3.bucket'],
    ['MariaDB', 'spec.image'],
  ] as const) {
    const schema = path
      .split('.')
      .reduceRight<object>((inner, key) => ({ ...open, properties: { [key]: inner } }), field)

    await driver.kubernetes.apply(schemalessDefinition(`${group}/v1alpha1`, kind, schema))
  }

  const get = async (kind: string) =>
    (await ask('GET', `${collections.get(`${group}/v1alpha1 ${kind}`)}/mariadb-db`)).body

  await order('MariaDB', 'db', { backup: { enabled: true, s3Bucket: 's3.example.org/old' } })
  await expectState('MariaDB', 'db').toMatch(/^Waiting/)

  const [backup, cluster] = [await get('Backup'), await get('MariaDB')]
  const spec = { version: 'v11.4', backup: { s3Bucket: 's3.example.org/new' } }
  await ask('PATCH', pathOf('MariaDB', 'db'), { spec })
  await expectState('MariaDB', 'db').toMatch(/^Refused: cannot apply MariaDB mariadb-db/)
  expect((await get('MariaDB')).metadata.uid).toBe(cluster.metadata.uid)
  expect((await get('Backup')).metadata.uid).not.toBe(backup.metadata.uid)
  expect((await get('Backup')).spec.storage.s3.bucket).toBe('new')
})

it("deletes an app's ownerless PersistentVolumeClaims by label, unless the deletion orphans dependents", async () => {
  const claims = `${CORE}/persistentvolumeclaims`
  for (const name of ['deleted', 'orphaned', 'partly']) {
    await order('Etcd', name, {})
    const labels = {
      'apps.cozystack.io/application.kind': 'Etcd',
      'apps.cozystack.io/application.name': name,
    }

    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    await create(claims, { metadata: { labels, name }, spec })
    await expectState('Etcd', name).not.toBe('')
  }

  await ask('DELETE', pathOf('Etcd', 'deleted'))
  await ask('DELETE', `${pathOf('Etcd', 'orphaned')}?propagationPolicy=Orphan`)

  // What orphaning leaves while the garbage collector does not watch the operator's kind yet.
  const orphan = { metadata: { ownerReferences: null } }
  expect((await ask('PATCH', `${CORE}/secrets/partly-root`, orphan)).status).toBe(200)
  await ask('DELETE', pathOf('Etcd', 'partly'))
  await expect.poll(async () => (await ask('GET', pathOf('Etcd'))).body.items, POLL).toEqual([])
  expect(await codeOf(`${claims}/deleted`)).toBe(404)
  expect(await codeOf(`${claims}/orphaned`)).toBe(200)
  expect(await codeOf(`${claims}/partly`)).toBe(200)
  expect(await codeOf(`${CORE}/secrets/orphaned-root`)).toBe(200)
})

it('refuses changes to an app that its Kubernetes operator cannot carry out', async () => {
  const topics = (change: object) => ({
    topics: [{ name: 't', partitions: 2, replicas: 2, ...change }],
  })

  await order('Kafka', 'fixed', topics({}))
  await order('Redis', 'fixed', {})
  await order('MariaDB', 'fixed', { replicas: 1, users: { root: { password: 'a' } } })

  const users = { root: { password: 'b' } }
  for (const [kind, spec, expected] of [
    ['Kafka', topics({ replicas: 3 }), /replicas: .* cannot change/],
    ['Kafka', topics({ partitions: 1 }), /cannot remove partitions/],
    ['Kafka', topics({ partitions: 3, replicas: undefined }), /^accepted/],
    ['Redis', { authEnabled: false }, /authEnabled: .* cannot change/],
    ['MariaDB', { replicas: 2 }, /would not get its data/],
    ['MariaDB', { users }, /would lock the operator out/],
    ['MariaDB', { users: null }, /would lock the operator out/],
    ['MariaDB', { users, allowRootPasswordChange: true }, /^accepted/],
  ] as const) {
    const { body } = await ask('PATCH', `${pathOf(kind, 'fixed')}?dryRun=All`, { spec })
    expect(body.message ?? 'accepted').toMatch(expected)
  }
})

it('deleting a Kafka app deletes its topics, even if no topic operator runs to remove their finalizers', async () => {
  const topic = `${collections.get('kafka.strimzi.io/v1beta2 KafkaTopic')}/kafka-fixed-t`
  await untilExists(topic)
  await ask('PATCH', topic, { metadata: { finalizers: ['strimzi.io/topic-operator'] } })
  await ask('DELETE', pathOf('Kafka', 'fixed'))
  await expect.poll(() => codeOf(pathOf('Kafka', 'fixed')), POLL).toBe(404)
  expect(await codeOf(topic)).toBe(404)
})

it('lists individual privileges in the Grant of a demoted MariaDB admin, so that they can be revoked', async () => {
  const grant = `${collections.get('k8s.mariadb.com/v1alpha1 Grant')}/mariadb-fixed-shop-ann`
  const setAdmins = (...admin: string[]) =>
    ask('PATCH', pathOf('MariaDB', 'fixed'), {
      spec: { databases: { shop: { roles: { admin } } } },
    })

  await setAdmins('ann')
  await expectState('MariaDB', 'fixed').not.toBe('')
  await ask('PATCH', grant, { metadata: { finalizers: ['grant.k8s.mariadb.com/finalizer'] } })
  await setAdmins()
  await expect
    .poll(async () => (await ask('GET', grant)).body.spec.privileges, POLL)
    .toContain('INSERT')
})

it("lets only a tenant's admins upload disks", async () => {
  const may = async (role: string, verb: string, group: string, resource: string) => {
    const resourceAttributes = { namespace: SPACE, verb, group, resource }
    const spec = { user: 'ann', groups: [role], resourceAttributes }
    const { body } = await ask('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', {
      spec,
    })

    return body.status.allowed
  }

  const upload = ['create', 'upload.cdi.kubevirt.io', 'uploadtokenrequests'] as const
  expect(await may(`${SPACE}-admin`, 'get', 'cdi.kubevirt.io', 'datavolumes')).toBe(true)
  expect(await may(`${SPACE}-admin`, ...upload)).toBe(true)
  expect(await may(`${SPACE}-use`, ...upload)).toBe(false)
  expect(await may('tenant-other-admin', ...upload)).toBe(false)
})
