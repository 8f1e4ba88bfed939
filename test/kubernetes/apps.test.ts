/**
 * Managed apps on a real API server. Operators' own definitions judge what apps become; what an
 * operator would say of it is said by the test.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { APP_KIND, APP_NAME, OBJECT_ID } from '@keelson/shared/apps'
import { DRIVER } from '@keelson/shared/csi'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { until } from '../programs/index.ts'
import { type Driver, startDriver } from './driver.ts'
import { giveDisk } from './operators/host.ts'
import { everything, SPACE } from './orders.ts'
import { installCrds, installNetworkKind, lacksCrds } from './published-kinds.ts'

const IN = ['--namespace', SPACE]
const APPS = 'apps.cozystack.io'
const POSTGRES_GROUP = 'postgresql.cnpg.io'
const COSI_GROUP = 'objectstorage.k8s.io'

const itWithCosi = it.skipIf(lacksCrds('the SeaweedFS app', COSI_GROUP))
const itWithPostgres = it.skipIf(lacksCrds('the Postgres app', POSTGRES_GROUP))

let driver: Driver
const kubectl = (...args: string[]) => driver.kubernetes.kubectl(...args)

beforeAll(async () => {
  driver = await startDriver()
  await giveDisk(driver.kubernetes, driver.keelson.node)
  await kubectl('create', 'namespace', SPACE)
})

afterAll(() => driver?.[Symbol.asyncDispose]())

async function order(name: string, spec: object): Promise<void> {
  const metadata = { name, namespace: SPACE }
  await driver.kubernetes.apply({
    apiVersion: `${APPS}/v1alpha1`,
    kind: 'Postgres',
    metadata,
    spec,
  })
}

/** Waits until kubectl prints what is expected. */
async function shows(expected: RegExp, ...args: readonly string[]): Promise<string> {
  const look = async () => {
    const text = await kubectl(...args).catch(({ message }) => message as string)
    return expected.test(text) ? text : undefined
  }

  return until(`${args.join(' ')} to show ${expected}`, look)
}

const conditions = ['-o', 'jsonpath={.status.conditions}'] as const

it('serves an app kind for every app definition file, with a description of each field', async () => {
  const files = readdirSync(join(import.meta.dirname, '../../bundles/apps'))
  for (const file of files) {
    const text = readFileSync(join(import.meta.dirname, '../../bundles/apps', file), 'utf8')
    const plural = /^plural: (\w+)$/m.exec(text)?.[1]
    await shows(new RegExp(`^${plural}.${APPS}$`, 'm'), 'api-resources', '-o', 'name')
  }

  await shows(/Volume size per replica/, 'explain', 'postgres.spec.size')
})

it('creates Kubernetes objects for apps that the API server accepts as valid', async () => {
  const { ask } = driver.kubernetes
  const own = ['v1', 'apps/v1', 'batch/v1', 'policy/v1', 'networking.k8s.io/v1']
  const made = everything()
  const paths = new Map<string, string>()
  for (const version of [...own, 'rbac.authorization.k8s.io/v1']) {
    const group = version === 'v1' ? '/api/v1' : `/apis/${version}`
    for (const { kind, name, namespaced } of (await ask('GET', group)).body.resources) {
      if (!name.includes('/')) {
        paths.set(
          `${version} ${kind}`,
          `${group}/${namespaced ? `namespaces/${SPACE}/` : ''}${name}`,
        )
      }
    }
  }

  const problems: string[] = []
  let judged = 0
  for (const { by, object } of made) {
    const path = paths.get(`${object.apiVersion} ${object.kind}`)
    if (!path) continue

    judged++

    const namespace = path.includes('/namespaces/') ? SPACE : undefined
    const whole = { ...object, metadata: { ...object.metadata, namespace } }
    const { body, status } = await ask('POST', `${path}?dryRun=All&fieldValidation=Strict`, whole)
    if (status !== 201) problems.push(`${by}: ${body.message}`)
  }

  expect(problems).toEqual([])
  expect(judged).toBeGreaterThan(made.length / 2)
})

it('accepts fields that have no effect, with a warning', async () => {
  const told = async (kind: string, spec: object) => {
    const file = join(driver.kubernetes.directory, 'order.json')
    const metadata = { name: 'odd', namespace: SPACE }
    await writeFile(file, JSON.stringify({ apiVersion: `${APPS}/v1alpha1`, kind, metadata, spec }))

    const dry = ['apply', '--dry-run=server', '-f', file]
    expect(await kubectl(...dry)).toContain('created')
    return kubectl(...dry, '--warnings-as-errors').catch(({ message }) => message as string)
  }

  const users = { ann: { pasword: 'x', "it's\n": 1 } }
  const odd = { replicsa: 3, tls: { enabled: true }, users }
  const warning = await until('a warning', async () => {
    const text = await told('Postgres', odd)
    return text.includes('Warning') ? text : undefined
  })

  for (const note of [
    'spec.replicsa is not known; did you mean "replicas"?',
    'spec.tls does nothing',
    'spec.users.ann.pasword is not known; did you mean "password"?',
    "spec.users.ann.it's  is not known",
  ]) {
    expect(warning).toContain(note)
  }

  expect(await told('Postgres', { users: { ann: { password: 'x' } } })).not.toContain('Warning')

  const many = Array.from({ length: 200 }, (_, at) => [`user${at}`, { paswd: 'x' }])
  expect(await told('Postgres', { users: Object.fromEntries(many) })).toMatch(
    /user\d+\.paswd is not known.*…/,
  )
})

itWithPostgres('says which operator is missing, and goes on when it is there', async () => {
  await order('db', { users: { ann: {} }, databases: { shop: {} }, replicsa: 3, tls: {} })
  const told = await shows(/install its operator/, 'get', 'postgres', 'db', ...IN, ...conditions)
  expect(told).toContain('spec.replicsa is not known; did you mean \\"replicas\\"?')
  expect(told).toContain('spec.tls does nothing')
  await installCrds(driver.kubernetes, POSTGRES_GROUP)
  await shows(/^postgres-db /m, 'get', 'clusters.postgresql.cnpg.io', ...IN)
  await shows(/0 of 2 servers are ready/, 'get', 'postgres', 'db', ...IN)

  const ready = { type: 'Ready', status: 'True', reason: 'ClusterIsReady', message: 'is ready' }
  const found = [{ ...ready, lastTransitionTime: '2026-01-01T00:00:00Z' }]
  const image = 'ghcr.io/cloudnative-pg/postgresql:18.7-standard-trixie'
  const status = JSON.stringify({ status: { readyInstances: 2, conditions: found, image } })
  const patch = ['--subresource', 'status', '--type', 'merge', '--patch', status]
  await kubectl('patch', 'clusters.postgresql.cnpg.io', 'postgres-db', ...IN, ...patch)
  await shows(/^db +False .* database shop: being created/m, 'get', 'postgres', 'db', ...IN)

  const { ask } = driver.kubernetes
  const operator = `/apis/postgresql.cnpg.io/v1/namespaces/${SPACE}`
  await ask('PATCH', `${operator}/databases/postgres-db-shop/status`, { status: { applied: true } })
  await shows(/^db +False .* user ann is being updated/m, 'get', 'postgres', 'db', ...IN)

  const secret = await ask('GET', `/api/v1/namespaces/${SPACE}/secrets/postgres-db-user-ann`)
  const passwordStatus = { ann: { resourceVersion: secret.body.metadata.resourceVersion } }
  await ask('PATCH', `${operator}/clusters/postgres-db/status`, {
    status: { managedRolesStatus: { passwordStatus } },
  })
  await shows(/^db +True +2 of 2 .* 18.7 +2 × 10Gi/m, 'get', 'postgres', 'db', ...IN)
  await kubectl('delete', 'pods', '--selector=job-name=postgres-db-grants', ...IN)
})

itWithPostgres('keeps the passwords that it made, whatever is deleted', async () => {
  const read = () =>
    kubectl('get', 'secret', 'postgres-db-credentials', ...IN, '-o', 'jsonpath={.data.ann}')

  const before = await read()
  expect(before).not.toBe('')
  await kubectl('delete', 'secret', 'postgres-db-credentials', ...IN)
  await kubectl('annotate', 'postgres', 'db', ...IN, 'looked=at')
  expect(await until('the secret', () => read().catch(() => undefined))).toBe(before)
})

const SDN = 'sdn.cozystack.io'
const LABELS = ['-o', 'jsonpath={.metadata.labels}'] as const

/** A security group as Cozystack's own tests have it. */
function groupOf(name: string, attached: string, spec: object = {}) {
  const attachments = [{ kind: 'Postgres', name: attached }]
  const metadata = { name, namespace: SPACE }
  const kind = { apiVersion: `${SDN}/v1alpha1`, kind: 'SecurityGroup' }
  return { ...kind, metadata, spec: { attachments, ...spec } }
}

const INGRESS = [
  {
    fromApp: [{ kind: 'Kubernetes', name: 'web' }],
    fromSG: ['sg-frontend-e2e'],
    toPorts: [{ ports: [{ port: '5432', protocol: 'TCP' }] }],
  },
]

itWithPostgres('limits the pods of an app to the rules of its security group', async () => {
  const { apply, ask } = driver.kubernetes
  const cluster = await ask(
    'GET',
    `/apis/postgresql.cnpg.io/v1/namespaces/${SPACE}/clusters/postgres-db`,
  )

  const { apiVersion, kind, metadata } = cluster.body
  const owner = { apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }
  const containers = [{ name: 'app', image: 'app' }]
  const podOf = (name: string, more: object) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    spec: { containers },
    metadata: { name, namespace: SPACE, ...more },
  })

  await apply(podOf('postgres-db-1', { ownerReferences: [owner] }), podOf('stranger', {}))
  await apply(groupOf('sg-e2e', 'db', { ingress: INGRESS }))
  await shows(/namespace tenant-shop has no tenant/, 'get', 'sg', ...IN)
  await kubectl('label', 'namespace', SPACE, `tenant.cozystack.io/${SPACE}=`)

  const tenant = { apiVersion: `${APPS}/v1alpha1`, kind: 'Tenant' }
  await apply({ ...tenant, metadata: { name: 'shop', namespace: 'tenant-root' } })

  const limited = /"keelson.io\/limited-ingress":"".*"securitygroup.sdn.cozystack.io\/sg-e2e":""/
  await shows(limited, 'get', 'pod', 'postgres-db-1', ...IN, ...LABELS)
  await shows(/^sg-e2e +True +1 +limits ingress, has 1 pod/m, 'get', 'sg', ...IN)

  const told = await shows(/Resolved/, 'get', 'sg', 'sg-e2e', ...IN, ...conditions)
  expect(told).toContain('there is no Kubernetes web, no SecurityGroup sg-frontend-e2e')
  await shows(/^{"keelson.io\/groups-checked":""}$/, 'get', 'pod', 'stranger', ...IN, ...LABELS)
  expect(await kubectl('get', 'netpol', ...IN, '-o', 'name')).toMatch(/securitygroup-sg-e2e$/m)
})

itWithPostgres('switches to Cilium policies when Cilium is installed', async () => {
  const { apply } = driver.kubernetes
  await shows(/securitygroup-sg-e2e/, 'get', 'netpol', ...IN)
  await installNetworkKind(driver.kubernetes, 'CiliumNetworkPolicy')
  await shows(/^ciliumnetworkpolicies/m, 'api-resources', '--api-group', 'cilium.io', '-o', 'name')

  const other = { endpointSelector: { matchLabels: { app: 'untouched' } }, ingress: [{}] }
  const theirs = { apiVersion: 'cilium.io/v2', kind: 'CiliumNetworkPolicy', spec: other }

  // Before its group: that might else be the first to take the name.
  await apply({ ...theirs, metadata: { name: 'plain-cnp-e2e', namespace: SPACE } })

  const egress = [{ toFQDNs: [{ matchPattern: '*.example.org' }], toCIDR: ['10.0.0.0/8'] }]
  await apply(
    groupOf('sg-e2e', 'db', { ingress: INGRESS, egress }),
    groupOf('sg-frontend-e2e', 'db'),
    groupOf('plain-cnp-e2e', 'db', { ingress: INGRESS }),
  )

  const selector = ['-o', 'jsonpath={.spec.endpointSelector.matchLabels}'] as const
  const own = /^{"securitygroup.sdn.cozystack.io\/sg-e2e":""}$/
  await shows(own, 'get', 'cnp', 'sg-e2e', ...IN, ...selector)
  await shows(/^((?!securitygroup-).)*$/s, 'get', 'netpol', ...IN)
  await shows(/^sg-e2e +True +1 +limits ingress and egress, /m, 'get', 'sg', ...IN)
  await shows(/^plain-cnp-e2e +False .* is not managed by Keelson/m, 'get', 'sg', ...IN)
  await kubectl('delete', 'sg', '--all', ...IN, '--timeout=5m')

  const closed =
    /limited-egress.*limited-ingress":"","securitygroup.sdn.cozystack.io\/closed-[^,]*$/

  await shows(closed, 'get', 'pod', 'postgres-db-1', ...IN, ...LABELS)
  await shows(/closed for ingress and egress/, 'get', 'postgres', 'db', ...IN, ...conditions)

  const standIn = [
    '--selector=keelson.io/security-group,keelson.io/security-group!=sg-e2e',
    '-o',
    'jsonpath={.items[*].spec}',
  ]

  const { ingress, egress: out } = JSON.parse(
    await shows(/closed-/, 'get', 'cnp', ...IN, ...standIn),
  )

  expect(ingress).toEqual([{}])
  expect(out).toMatchObject([{}, { toPorts: [{ ports: [{ port: '53' }] }] }])

  await apply(groupOf('open', 'db'))
  await shows(/^\S+\/open\n$/, 'get', 'sg', ...IN, '-o', 'name')
  await kubectl('delete', 'sg', 'open', ...IN, '--timeout=5m')
  await shows(/^((?!securitygroup|limited).)+$/, 'get', 'pod', 'postgres-db-1', ...IN, ...LABELS)
  await shows(/^\S+plain-cnp-e2e\n$/, 'get', 'cnp', ...IN, '-o', 'name')
  await kubectl('delete', 'pod', '--all', ...IN, '--wait=false')
})

it('refuses security group rules with an invalid CIDR, port or app reference', async () => {
  const refuses = (rule: object, why: RegExp) =>
    expect(driver.kubernetes.apply(groupOf('no', 'db', { ingress: [rule] }))).rejects.toThrow(why)

  await refuses({ fromCIDR: ['10.0.0.0/33'] }, /must be a CIDR or an IP address/)
  await refuses({ toPorts: [{ ports: [{ port: '70000' }] }] }, /the port must be at most 65535/)
  await refuses({ fromApp: [{ name: 'x' }] }, /kind: Required/)
})

itWithPostgres('refuses what cannot be, and takes away what is no longer wanted', async () => {
  await expect(order('db', { storageClass: 'other' })).rejects.toThrow(/class is immutable/)
  await expect(order('db', { size: '1Gi' })).rejects.toThrow(/can only grow/)
  await expect(order('no', { size: 'big' })).rejects.toThrow(/must be a quantity/)
  await shows(/postgres-db-shop/, 'get', 'databases.postgresql.cnpg.io', ...IN)

  const none = JSON.stringify({ spec: { databases: null } })
  await kubectl('patch', 'postgres', 'db', ...IN, '--type', 'merge', '--patch', none)
  await shows(/No resources found|^$/, 'get', 'databases.postgresql.cnpg.io', ...IN)
  await kubectl('delete', 'postgres', 'db', ...IN)
  await shows(/No resources found|^$/, 'get', 'clusters.postgresql.cnpg.io', ...IN)
})

const CACHE = `kind: Cache
plural: caches
prefix: cache-
description: A cache that nobody else has.
spec:
  users: { additionalProperties: { type: string }, description: Passwords by user. }
  disks: { type: integer, default: 0, description: How many disks it has. }
reads:
  driver: { apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: { name: ${DRIVER} } }
objects:
  $for at in range(spec.disks):
    disk-\${at}:
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: "\${name}-\${at}" }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  users:
    apiVersion: v1
    kind: Secret
    metadata: { name: "\${name}-users" }
    stringData:
      $for user, password in spec.users: { "\${user}": "\${password}" }
ready: live.users.data.size() > 0 && live.driver.spec.attachRequired
`

it('serves a custom app kind that a ManagedApp defines', async () => {
  const managed = (file: string) =>
    driver.kubernetes.apply({
      apiVersion: 'keelson.io/v1alpha1',
      kind: 'ManagedApp',
      metadata: { name: 'caches' },
      spec: { file },
    })

  await shows(/managedapps/, 'api-resources', '--api-group', 'keelson.io', '-o', 'name')
  await managed(CACHE.replace('in spec.users:', 'in spec.usres:'))
  await shows(/No such key: usres/, 'get', 'managedapp', 'caches', ...conditions)
  await managed(CACHE)
  await shows(/Cache apps can be created/, 'get', 'managedapp', 'caches', ...conditions)

  const metadata = { name: 'web', namespace: SPACE }
  const ordered = { apiVersion: `${APPS}/v1alpha1`, kind: 'Cache', metadata }
  const spec = { users: { ann: 'secret' }, disks: 2 }
  await until('the kind', () =>
    driver.kubernetes.apply({ ...ordered, spec }).then(
      () => true,
      () => undefined,
    ),
  )
  await shows(/^web +True/m, 'get', 'caches', ...IN)
  await kubectl('get', 'secret', 'cache-web-users', ...IN)
})

it("is not ready while a volume of one of the app's pods grows", async () => {
  const { keelson, kubernetes } = driver
  const claimName = 'grown'
  const patch = (change: object, ...flags: string[]) =>
    kubectl(
      'patch',
      'pvc',
      claimName,
      ...IN,
      '--type=merge',
      '-p',
      JSON.stringify(change),
      ...flags,
    )

  const annotations = { 'volume.kubernetes.io/selected-node': keelson.node }
  const labels = { [APP_KIND]: 'Cache', [APP_NAME]: 'big' }
  await kubernetes.apply(
    {
      apiVersion: `${APPS}/v1alpha1`,
      kind: 'Cache',
      metadata: { name: 'big', namespace: SPACE },
      spec: { users: { ann: 'secret' } },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: claimName, namespace: SPACE, annotations },
      spec: {
        accessModes: ['ReadWriteOnce'],
        storageClassName: 'local',
        resources: { requests: { storage: '64Mi' } },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'server', namespace: SPACE, labels },
      spec: {
        nodeName: keelson.node,
        containers: [{ name: 'server', image: 'server' }],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
      },
    },
  )

  await shows(/Bound/, 'get', 'pvc', claimName, ...IN)
  await shows(/^big +True/m, 'get', 'caches', ...IN)
  await patch({ spec: { resources: { requests: { storage: '128Mi' } } } })
  await shows(/^big +False +volume grown is growing/m, 'get', 'caches', ...IN)

  // A kubelet would report this after it has grown the file system.
  await shows(/FileSystemResizePending/, 'get', 'pvc', claimName, ...IN, ...conditions)
  await patch({ status: { capacity: { storage: '128Mi' } } }, '--subresource=status')
  await shows(/^big +True/m, 'get', 'caches', ...IN)

  await kubectl('delete', 'cache/big', 'pod/server', `pvc/${claimName}`, ...IN, '--wait=false')
})

it('keeps a disk that the app no longer lists, until a user deletes it', async () => {
  await shows(/cache-web-1/, 'get', 'pvc', ...IN)

  // ClickHouse's operator copies the annotations of another object to its claims.
  await kubectl('annotate', '--overwrite', 'pvc', 'cache-web-1', ...IN, `${OBJECT_ID}=users`)

  const fewer = JSON.stringify({ spec: { disks: 1 } })
  await kubectl('patch', 'cache', 'web', ...IN, '--type', 'merge', '--patch', fewer)
  await shows(/no server uses cache-web-1 now/, 'get', 'cache', 'web', ...IN, ...conditions)
  await kubectl('delete', 'pvc', 'cache-web-1', ...IN)
  await kubectl('annotate', 'cache', 'web', ...IN, 'looked=at')
  await shows(/^\[(?!.*DisksSpare)/, 'get', 'cache', 'web', ...IN, ...conditions)
  await shows(/cache-web-0/, 'get', 'pvc', ...IN)
})

itWithCosi('refuses to delete a SeaweedFS until its own buckets are gone', async () => {
  const { apply } = driver.kubernetes
  const store = ['seaweedfs/seaweedfs', ...IN]
  const neededBy = ['get', ...store, '-o=jsonpath={.status.neededBy}']
  const bucket = (name: string, owner: string) => ({
    apiVersion: `${COSI_GROUP}/v1alpha1`,
    kind: 'Bucket',
    metadata: { name },
    spec: {
      driverName: `${owner}.seaweedfs.${COSI_GROUP}`,
      bucketClassName: owner,
      bucketClaim: { name: `bucket-${name}`, namespace: `${SPACE}-dev` },
      protocols: ['s3'],
    },
  })

  await installCrds(driver.kubernetes, COSI_GROUP)
  await shows(/^$/, 'get', `buckets.${COSI_GROUP}`, '-o=name')

  const metadata = { name: 'seaweedfs', namespace: SPACE }
  await apply({ apiVersion: `${APPS}/v1alpha1`, kind: 'SeaweedFS', metadata, spec: {} })
  await apply(bucket('letters', `${SPACE}-dev`), bucket('photos', SPACE))

  await shows(/photos/, ...neededBy)
  await expect(kubectl('delete', ...store)).rejects.toThrow(
    `it holds the data of ${SPACE}-dev/bucket-photos: delete those first`,
  )

  await kubectl('delete', `buckets.${COSI_GROUP}/photos`)
  await shows(/^$/, ...neededBy)
  await kubectl('delete', ...store)
})
