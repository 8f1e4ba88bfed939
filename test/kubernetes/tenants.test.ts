/** Tenants as platform engineers and their customers have them: kubectl, and quotas that hold. */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Tenant, TenantServiceService, VolumeServiceService } from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { access, connect, type PlainClient, until, untilSlowly } from '../programs/index.ts'
import { type Driver, startDriver } from './driver.ts'
import { claimOf } from './objects.ts'
import { kubernetesProgram } from './programs.ts'
import { installNetworkKind } from './published-kinds.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const MIB = 2n ** 20n

let driver: Driver
let keelson: PlainClient
beforeAll(async () => {
  driver = await startDriver()
  const { authority, server, token } = await access(join(driver.keelson.directory, 'config.yaml'))
  keelson = connect(server, authority, token)
  await driver.kubernetes.apply({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'now' },
    provisioner: 'csi.keelson.io',
    parameters: { replicas: '1' },
  })

  // As far as the layer sees it, the network is Cilium.
  await installNetworkKind(driver.kubernetes, 'CiliumClusterwideNetworkPolicy')
  await says('tenant-root', 'root', /^can be used$/)
})
afterAll(async () => {
  keelson?.close()
  await driver?.[Symbol.asyncDispose]()
})

/** A Tenant as people write it. */
function tenantOf(namespace: string, name: string, spec: object = {}) {
  return {
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: 'Tenant',
    metadata: { name, namespace },
    spec,
  }
}

const kubectl = (...args: readonly string[]) => driver.kubernetes.kubectl(...args)

/** Waits until kubectl prints what is expected. */
async function shows(expected: RegExp, ...args: readonly string[]): Promise<string> {
  return untilSlowly(`${args.join(' ')} to show ${expected}`, async () => {
    const text = await kubectl(...args).catch(({ message }) => message as string)
    return expected.test(text) ? text : undefined
  })
}

/** Waits until a tenant is ready, or says what is in the way. */
async function says(namespace: string, name: string, expected: RegExp): Promise<void> {
  const message = '{.status.conditions[?(@.type=="Ready")].message}'
  await shows(expected, 'get', 'tenant', name, '-n', namespace, '-o', `jsonpath=${message}`)
}

async function recordOf(name: string): Promise<Tenant> {
  const request = requestFor(TenantServiceService.getTenant, { name })
  return (await keelson.call(TenantServiceService.getTenant, request)).tenant!
}

it('accepts an unchanged Cozystack Tenant manifest under the built-in root tenant', async () => {
  const quotas = { cpu: '60', memory: '128Gi', storage: '200Gi' }
  const old = { etcd: false, host: '', ingress: false, isolated: true, monitoring: false }
  const manifest = tenantOf('tenant-root', 'test', { ...old, resourceQuotas: quotas })
  await driver.kubernetes.apply({ ...manifest, seaweedfs: false })
  await says('tenant-root', 'test', /^can be used$/)

  const hard = [
    'get',
    'resourcequota',
    '-n',
    'tenant-test',
    '-o',
    'jsonpath={.items[0].status.hard}',
  ]

  await shows(/"limits.cpu":"60".*"requests.storage":"200Gi"/, ...hard)
  await shows(/tenant-test/, 'get', 'ciliumclusterwidenetworkpolicies')

  const { meta, spec } = await recordOf('test')
  expect(meta?.kubernetes).toMatchObject({ kind: 'Tenant', namespace: 'tenant-root', name: 'test' })
  expect(spec).toMatchObject({ parent: 'root', quota: { cpuMillis: 60_000n } })
  await kubectl('delete', 'tenant', 'test', '-n', 'tenant-root', '--timeout=5m')
  expect(await kubectl('get', 'namespaces', '-o', 'name')).not.toMatch(/tenant-test/)
  await shows(/^((?!tenant-test).)*$/s, 'get', 'ciliumclusterwidenetworkpolicies')
})

it('refuses invalid tenants and the deletion of the root at admission, with the reason', async () => {
  const { apply } = driver.kubernetes
  const refuses = (tenant: object, why: RegExp) => expect(apply(tenant)).rejects.toThrow(why)
  await refuses(tenantOf('tenant-root', 'a-b'), /tenant names must start with a lowercase letter/)
  await refuses(tenantOf('default', 'a'), /default is not a tenant namespace/)
  await refuses(tenantOf('tenant-root', 'a'.repeat(57)), /with 64 characters, and 63 are allowed/)
  await refuses(tenantOf('tenant-root', 'a', { resourceQuotas: { cpu: 'many' } }), /should match/)
  await expect(kubectl('delete', 'tenants', '--all', '-n', 'tenant-root')).rejects.toThrow(
    /the root tenant cannot be deleted/,
  )
  await expect(kubectl('delete', 'namespace', 'tenant-root')).rejects.toThrow(/delete the Tenant/)

  // A tenant may not claim a domain outside its parent's domain.
  const spec = { host: 'bank.test' }
  const asTenantAdmin = ['--as', 'somebody', '--as-group', 'tenant-root-super-admin']
  const file = join(driver.kubernetes.directory, 'bank.json')
  await writeFile(file, JSON.stringify(tenantOf('tenant-root', 'bank', spec)))
  await expect(kubectl('create', '--filename', file, ...asTenantAdmin)).rejects.toThrow(
    /host bank\.test is not a subdomain of the parent domain/,
  )
})

it("grants permissions within a tenant's subtree, and none outside it", async () => {
  const { apply, ask } = driver.kubernetes
  await apply(tenantOf('tenant-root', 'acme'), tenantOf('tenant-root', 'other'))
  await shows(/Active/, 'get', 'namespace', 'tenant-acme')
  await apply(tenantOf('tenant-acme', 'dev'))
  await shows(/Active/, 'get', 'namespace', 'tenant-acme-dev')
  await apply(tenantOf('tenant-acme-dev', 'web'))

  for (const [namespace = '', name = ''] of [
    ['tenant-root', 'other'],
    ['tenant-acme-dev', 'web'],
  ]) {
    await says(namespace, name, /^can be used$/)
  }

  type What = readonly [verb: string, group: string, resource: string, subresource?: string]

  const may = async (
    who: string,
    namespace: string,
    [verb, group, resource, subresource]: What,
  ) => {
    const [kind, name] = who.split(':')
    const account = { user: `system:serviceaccount:${name}:${name}` }
    const review = {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      spec: {
        ...(kind === 'account' ? account : { user: 'somebody', groups: [name] }),
        resourceAttributes: { verb, group, resource, subresource, namespace },
      },
    }

    const { body } = await ask('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', review)
    return body.status.allowed as boolean
  }

  const APPS = 'apps.cozystack.io'

  /** What each level may first do. */
  const levels: Readonly<Record<string, What>> = {
    view: ['list', APPS, 'tenants'],
    use: ['get', 'subresources.kubevirt.io', 'virtualmachineinstances', 'vnc'],
    admin: ['create', APPS, 'vminstances'],
    'super-admin': ['create', APPS, 'tenants'],
  }

  const names = Object.keys(levels)
  const expected: [who: string, level: string][] = names.flatMap((level) => [
    [`group:tenant-acme-dev-web-${level}`, level],
    [`group:tenant-acme-${level}`, level],
    [`group:tenant-root-${level}`, level],
    [`group:tenant-other-${level}`, 'none'],
    [`group:tenant-acme-dev-web-x-${level}`, 'none'],
  ])

  expected.push(['account:tenant-acme', 'super-admin'], ['account:tenant-other', 'none'])
  await untilSlowly(
    'the roles to have their rules',
    async () =>
      (await may('group:tenant-root-super-admin', 'tenant-root', levels['super-admin']!)) ||
      undefined,
  )

  for (const [who, level] of expected) {
    const allowed: string[] = []
    for (const name of names) {
      if (await may(who, 'tenant-acme-dev-web', levels[name]!)) allowed.push(name)
    }

    expect([who, ...allowed]).toEqual([who, ...names.slice(0, names.indexOf(level) + 1)])
    expect(await may(who, 'tenant-acme-dev-web', ['get', '', 'secrets'])).toBe(false)
    expect(await may(who, 'tenant-acme-dev-web', ['create', '', 'pods'])).toBe(false)
  }

  // Who has a tenant has nothing above it.
  expect(await may('group:tenant-acme-dev-super-admin', 'tenant-acme', levels.view!)).toBe(false)
})

it('lets a suspended tenant and its descendants only read, until it is resumed', async () => {
  const namespace = 'tenant-acme-dev-web'
  const file = join(driver.kubernetes.directory, 'disk.json')
  await writeFile(file, JSON.stringify({ ...tenantOf(namespace, 'disk'), kind: 'VMDisk' }))

  const create = ['create', '--dry-run=server', '--filename', file]
  const account = (name: string) => [`--as=system:serviceaccount:${name}:${name}`]
  const admin = ['--as=somebody', `--as-group=${namespace}-super-admin`]
  const conditions = ['get', 'tenant/web', '-n', 'tenant-acme-dev', '-o=jsonpath={.status}']

  await driver.keelson.keelson('tenant', 'suspend', 'acme-dev', '--reason', 'unpaid')
  await shows(/acme-dev.* is suspended \(unpaid\)/, ...conditions)

  for (const user of [account('tenant-acme-dev'), account(namespace), admin]) {
    await shows(/Forbidden/, ...create, ...user)
    const rights = await kubectl('auth', 'can-i', '--list', '-n', namespace, ...user)
    expect(rights).toMatch(/^\*\.apps\.cozystack\.io .*\[get list watch\]/m)
    expect(rights).not.toMatch(/kubevirt\.io\/|update|patch|delete/)
  }

  expect(await kubectl(...create, ...account('tenant-acme'))).toMatch('created')

  await driver.keelson.keelson('tenant', 'resume', 'acme-dev')
  await shows(/^(?!.*Suspended)/, ...conditions)
  await shows(/created/, ...create, ...admin)
})

it('enforces one tenant quota across PersistentVolumeClaims and concurrently created volumes and child tenants', async () => {
  const { apply } = driver.kubernetes
  const part = 32n * MIB
  const quota = 10n * part
  await apply(tenantOf('tenant-root', 'full', { resourceQuotas: { storage: `${quota}` } }))
  await says('tenant-root', 'full', /^can be used$/)

  const storage = 'jsonpath={.items[0].status.hard.requests\\.storage}'
  await shows(/^\d+Mi$/, 'get', 'resourcequota', '-n', 'tenant-full', '-o', storage)
  await apply(tenantOf('tenant-full', 'big', { resourceQuotas: { storage: '32Mi' } }))
  await says('tenant-full', 'big', /^can be used$/)

  const tooMuch = { ingress: true, resourceQuotas: { storage: '1Gi' } }
  await apply(tenantOf('tenant-full', 'big', tooMuch))
  await says('tenant-full', 'big', /^tenant "full" has a quota of 320 MiB for storage: /)

  // What else was changed holds.
  await shows(/ingress=tenant-full-big/, 'get', 'namespace', 'tenant-full-big', '--show-labels')
  await kubectl('delete', 'tenant', 'big', '-n', 'tenant-full')

  const { createVolume } = VolumeServiceService
  const succeeds = (work: Promise<unknown>) =>
    work.then(
      () => true,
      () => false,
    )

  const volume = (index: number) => {
    const spec = { sizeBytes: part, replicas: 1 }
    const request = requestFor(createVolume, { name: `own-${index}`, spec, tenant: 'full' })
    return succeeds(keelson.call(createVolume, request))
  }

  const claim = (index: number) => {
    const { metadata, ...rest } = claimOf({ name: `claim-${index}`, mib: 32, storageClass: 'now' })
    return succeeds(apply({ ...rest, metadata: { ...metadata, namespace: 'tenant-full' } }))
  }

  const child = (index: number) =>
    succeeds(apply(tenantOf('tenant-full', `c${index}`, { resourceQuotas: { storage: '32Mi' } })))

  /** The most that was ever used, or used and set aside for children. */
  let mostBytes = 0n

  const look = async () => {
    const { reservedForChildren, used, usedInTree } = (await recordOf('full')).status!
    const [own, below, tree] = [used, reservedForChildren, usedInTree].map(
      (one) => one?.storageBytes ?? 0n,
    )

    for (const bytes of [own! + below!, tree!]) {
      if (bytes > mostBytes) mostBytes = bytes
    }
  }

  const asked = Array.from({ length: 20 }, (_, index) => index)

  // The claims go first: Kubernetes can lose count of one that it admits while its quota changes.
  const claimed = await Promise.all(asked.slice(0, 4).map(claim))
  expect(claimed).toContain(true)

  const bound = ['--for=jsonpath={.status.phase}=Bound', '-n', 'tenant-full', '--timeout=5m']
  await kubectl('wait', 'pvc', '--all', ...bound)

  const all = Promise.all([
    Promise.all(asked.map(volume)),
    Promise.all(asked.slice(0, 10).map(child)),
  ])

  let isOver = false
  const watched = until('all to be answered', async () => {
    await look()
    return isOver || undefined
  })

  const [volumes] = await all
  isOver = true
  await watched

  const made = BigInt([...volumes, ...claimed].filter(Boolean).length)
  expect(made * part).toBeLessThanOrEqual(quota)

  // Whatever was refused because others were asked to give something back can be had afterwards.
  let index = asked.length
  await until('all of it to be used', async () => {
    if (mostBytes < quota) await volume(index++)

    await look()
    return mostBytes >= quota || undefined
  })
  expect(mostBytes).toBe(quota)
  expect(await volume(index)).toBe(false)
  expect(await claim(index)).toBe(false)
})

it('publishes tenants that were created in Keelson as read-only', async () => {
  const { createTenant, deleteTenant } = TenantServiceService
  const spec = { parent: 'root', quota: { cpuMillis: 4_000n } }
  await keelson.call(createTenant, requestFor(createTenant, { name: 'made', spec }))
  await says('tenant-root', 'made', /^can be used$/)

  const change = ['patch', 'tenant', 'made', '-n', 'tenant-root', '--type=merge', '--patch']
  await expect(kubectl(...change, '{"spec":{"host":"a.b"}}')).rejects.toThrow(/was made in Keelson/)
  await expect(kubectl('delete', 'tenant', 'made', '-n', 'tenant-root')).rejects.toThrow(
    /was made in Keelson/,
  )
  await keelson.call(deleteTenant, requestFor(deleteTenant, { name: 'made' }))
  await shows(/NotFound/, 'get', 'tenant', 'made', '-n', 'tenant-root')

  // What is in the namespace may be needed: its owner decides.
  await untilSlowly('the namespace to be free', () =>
    kubectl('delete', 'namespace', 'tenant-made').then(
      () => true,
      () => undefined,
    ),
  )
})

it('manages a tenant from Kubernetes once its read-only label is removed', async () => {
  const { createTenant } = TenantServiceService
  const spec = { parent: 'root', quota: { storageBytes: 64n * MIB } }
  await keelson.call(createTenant, requestFor(createTenant, { name: 'moved', spec }))
  await says('tenant-root', 'moved', /^can be used$/)

  const here = ['tenant', 'moved', '-n', 'tenant-root']
  await kubectl('label', ...here, 'keelson.io/read-only-')

  const wanted = { resourceQuotas: { storage: '96Mi' }, nodeSelector: 'pool=moved' }
  const more = JSON.stringify({ spec: wanted })
  await kubectl('patch', ...here, '--type=merge', '--patch', more)
  await until('the coordinator to know', async () => {
    const { meta, spec: now } = await recordOf('moved')
    const isSaid = now!.quota!.storageBytes === 96n * MIB && now!.nodeSelector === 'pool=moved'
    return (meta!.kubernetes?.name === 'moved' && isSaid) || undefined
  })
  await kubectl('delete', ...here, '--timeout=5m')
  await expect(recordOf('moved')).rejects.toThrow(/"moved" does not exist/)
})

it('deletes a tree of tenants from the bottom up, but deletes no resource that was created in Keelson', async () => {
  const { apply } = driver.kubernetes
  await apply(tenantOf('tenant-root', 'gone'))
  await says('tenant-root', 'gone', /^can be used$/)
  await apply(tenantOf('tenant-gone', 'leaf'))
  await says('tenant-gone', 'leaf', /^can be used$/)

  const { metadata, ...claim } = claimOf({ name: 'data', mib: 32, storageClass: 'now' })
  await apply({ ...claim, metadata: { ...metadata, namespace: 'tenant-gone-leaf' } })

  const bound = ['--for=jsonpath={.status.phase}=Bound', '-n', 'tenant-gone-leaf']
  await kubectl('wait', 'pvc/data', ...bound, '--timeout=5m')

  const { createVolume, listVolumes } = VolumeServiceService
  const volumes = async () =>
    (await keelson.call(listVolumes, requestFor(listVolumes, {}))).volumes.filter(({ meta }) =>
      meta!.tenant?.startsWith('gone'),
    )

  expect(await volumes()).toMatchObject([
    { meta: { tenant: 'gone-leaf', kubernetes: { name: 'data', namespace: 'tenant-gone-leaf' } } },
  ])

  const spec = { sizeBytes: 32n * MIB, replicas: 1 }
  await keelson.call(createVolume, requestFor(createVolume, { name: 'kept', spec, tenant: 'gone' }))

  await kubectl('delete', 'tenant', 'gone', '-n', 'tenant-root', '--wait=false')
  await says(
    'tenant-root',
    'gone',
    /^waits for volume gone--kept, made in Keelson: delete it there/,
  )
  expect(await volumes()).toMatchObject([{ meta: { name: 'kept' } }])
  await shows(/NotFound/, 'get', 'namespace', 'tenant-gone-leaf')
  expect(await driver.keelson.keelson('volume', 'delete', 'kept')).toMatchObject({ code: 0 })
  await shows(/NotFound/, 'get', 'tenant', 'gone', '-n', 'tenant-root')
  await shows(/NotFound/, 'get', 'namespace', 'tenant-gone')
  await expect(recordOf('gone')).rejects.toThrow(/"gone" does not exist/)
})

it("runs the manual's tenant examples", async () => {
  const { directory, run } = driver.keelson
  const manual = await readFile(join(ROOT, 'docs/how-to/kubernetes/tenants.md'), 'utf8')
  const blocks = [...manual.matchAll(/^```\n(.*?)^```/gms)].map(([, block]) => block)
  expect(blocks).toHaveLength(8)

  const script = join(directory, 'manual')
  await writeFile(script, `set -e\ncd ${directory}\n${blocks.join('')}`)

  const environment = {
    KUBECONFIG: driver.kubernetes.kubeconfig,
    PATH: `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`,
  }

  const ran = await run('/bin/bash', [script], environment)
  expect(ran).toMatchObject({ code: 0 })
  expect(ran.stdout).toMatch(/^tenant-root +acme +tenant-acme +True +can be used/m)
})

it("does not take over Cozystack's API group while Cozystack still serves it", async () => {
  const name = 'v1alpha1.apps.cozystack.io'
  const service = { name: 'cozystack-api', namespace: 'cozy-system' }
  const labels = { 'kube-aggregator.kubernetes.io/automanaged': null }
  const taken = { metadata: { labels }, spec: { insecureSkipTLSVerify: true, service } }
  await kubectl('patch', 'apiservice', name, '--type=merge', '--patch', JSON.stringify(taken))
  await shows(/GroupTaken.* is served by cozy-system\/cozystack-api/, 'get', 'events')
  await kubectl('delete', 'apiservice', name)

  const { apply } = driver.kubernetes
  await untilSlowly('the group to be back', () =>
    apply(tenantOf('tenant-root', 'back')).then(
      () => true,
      () => undefined,
    ),
  )
  await says('tenant-root', 'back', /^can be used$/)
})
