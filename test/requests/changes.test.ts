/** Qualified names, preconditions, update masks and idempotency keys, for every kind. */
import { contractOf, messagesOf, type ResourceName } from '@keelson/shared/contract'
import { typeOf } from '@keelson/shared/fields'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import { type AnyResource, KINDS } from '../../coordinator/src/kinds/index.ts'
import { type Call, startCluster, type TestCluster } from './cluster.ts'
import { createEveryKind } from './every-kind.ts'
import { nic, vm } from './examples.ts'
import { type Item, listItems } from './mirror.ts'

const RESOURCES: readonly AnyResource[] = KINDS.flatMap(({ resource }) => resource ?? [])
const SIZE = { sizeBytes: 2 ** 20, replicas: 1 }

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster({ checked: false })

  for (const name of ['shop', 'bank']) {
    await call('CreateTenant', { name, spec: { quota: { volumes: 50 } } })
  }

  await createEveryKind(cluster)
})
afterAll(() => cluster[Symbol.asyncDispose]())

const call: Call = (...args) => cluster.call(...args)
const web = () => cluster.state.virtualMachines.get('shop/web')!

async function list(resource: ResourceName): Promise<Item[]> {
  return (await listItems(cluster, { resource, tenant: '', labelSelector: '' })).items
}

describe.each(RESOURCES)('$message', ({ message, noun }) => {
  const contract = contractOf(message)

  it('is identified by its tenant-qualified name, and a request with the wrong UID is refused', async () => {
    const items = await list(message)
    for (const { meta } of items) {
      expect(await cluster.submit(`Get${message}`, { name: meta.qualifiedName })).toMatchObject({
        [contract.item]: { meta: { qualifiedName: meta.qualifiedName, uid: meta.uid } },
      })
    }

    const { qualifiedName: name, uid } = items[0]!.meta
    const guarded = Object.values(contract.service)
      .filter((method) => 'expectedUid' in messagesOf(method).request.fromJSON({}))
      .map(({ path }) => rpcMethodName(path))
    if (contract.remove) expect(guarded).toContain(`Delete${message}`)

    const request = { kind: noun, name, action: 1, sizeBytes: 2 ** 21, expectedUid: 'another' }

    // Updates are tested below, and power changes need a fencer.
    const methods = guarded.filter((method) => !/^Update|^SetNodePower/.test(method))
    for (const method of [...methods, 'UpdateLabels']) {
      const fields = { volume: 'copy', ...request, [contract.item]: name }

      // A stream fails at its first message.
      const answer = call(method, fields).then((one) => (one as Partial<AsyncGenerator>).next?.())
      await expect(answer, method).rejects.toMatchObject({ reason: 'uid-mismatch' })
    }

    await call('UpdateLabels', { ...request, expectedUid: uid })
  })

  if (!contract.update) return

  it('keeps the fields that an update mask does not name, and checks the expected generation', async () => {
    const before = (await list(message))[0]!
    const { generation, qualifiedName: name, uid } = before.meta
    const { spec } = contract.message.toJSON(before) as { readonly spec: object }
    const update = (fields: object) => cluster.submit(`Update${message}`, { name, ...fields })
    const takesSpec = 'spec' in typeOf(`keelson.v1.Update${message}Request`).field
    for (const [field, value] of takesSpec ? Object.entries(spec) : []) {
      await update({ updateMask: field, specPatch: { [field]: value } })
      expect((await list(message))[0]!.spec).toEqual(before.spec)
    }

    await update({ spec, expectedGeneration: generation, expectedUid: uid })
    await expect(update({ spec, expectedGeneration: generation + 1n })).rejects.toMatchObject({
      code: 'ABORTED',
    })
    await expect(
      update({ spec, expectedGeneration: generation, expectedUid: 'another' }),
    ).rejects.toMatchObject({ reason: 'uid-mismatch' })
  })
})

it.each([
  ['CreateVmSnapshot', { virtualMachine: 'web' }],
  ['CreateSnapshot', { volume: 'data' }],
  ['CreateBackup', { virtualMachine: 'web' }],
  ['CreateBackup', { volume: 'data' }],
])('%s of %j is refused if another resource has the name of its source', async (method, source) => {
  const { meta } = 'volume' in source ? cluster.state.volumes.get('shop/data')! : web()
  const request = { name: 'guarded', ...source, dryRun: true }
  await cluster.submit(method, { ...request, expectedSourceUid: meta.uid }, 'shop')

  await expect(
    cluster.submit(method, { ...request, expectedSourceUid: 'another' }, 'shop'),
  ).rejects.toMatchObject({ reason: 'uid-mismatch' })
})

it('CreateImage is refused if another volume has the name of its source', async () => {
  const request = { name: 'guarded', spec: { volume: 'data' }, dryRun: true }
  const create = (expectedSourceUid: string) =>
    cluster.submit('CreateImage', { ...request, expectedSourceUid }, 'shop')

  await expect(create('another')).rejects.toMatchObject({ reason: 'uid-mismatch' })

  // It gets as far as the nodes, which are simulated.
  const { uid } = cluster.state.volumes.get('shop/data')!.meta
  await expect(create(uid)).rejects.toThrow('cannot be read')
})

describe('an update mask', () => {
  const patch = (updateMask: string, specPatch: object, more = {}, tenant = 'shop') =>
    cluster.submit(
      'UpdateVirtualMachine',
      { name: 'shop/web', updateMask, specPatch, ...more },
      tenant,
    )

  it('lets concurrent clients change one field each', async () => {
    const { spec } = web()
    const compute = { vcpus: 2, memoryBytes: 2 ** 28 }
    await Promise.all([
      patch('compute.vcpus', { compute: { ...compute, tpm: true } }),
      patch('spec.compute.memory_bytes', { compute }),
    ])
    expect(web().spec).toEqual({ ...spec, compute: { ...spec.compute, ...compute } })
  })

  it('sets a quota to zero, and removes one that the patch omits', async () => {
    const quota = () => cluster.state.table('tenant').get('bank')!.spec.quota
    const request = { name: 'bank', updateMask: 'quota.cpuMillis' }
    await call('UpdateTenant', { ...request, specPatch: { quota: { cpuMillis: 0 } } })
    expect([quota().cpuMillis, quota().volumes]).toEqual([0, 50])
    await call('UpdateTenant', request)
    expect([quota().cpuMillis, quota().volumes]).toEqual([undefined, 50])
  })

  it.each([
    ['', {}, 'must name at least one field'],
    ['compute.vcpu', {}, 'did you mean "vcpus"'],
    ['disks.name', {}, 'disks can only be set as a whole'],
    ['compute', { spec: {} }, 'send spec_patch instead'],
  ])('refuses "%s" with %j', async (mask, more, message) => {
    await expect(patch(mask, {}, more)).rejects.toThrow(message)
  })

  it('cannot bypass role or tenant permissions, or clear settings that an administrator has made', async () => {
    const denied = { code: 'PERMISSION_DENIED' }
    await patch('rules.nodes', { rules: { nodes: ['n1'] } }, {}, '')
    await patch('interfaces', nic('lan'))
    expect(web().spec.rules.nodes).toEqual(['n1'])
    await expect(patch('rules', {})).rejects.toMatchObject(denied)

    const probe = { expectedUid: 'another' }
    await expect(patch('priority', {}, probe, 'bank')).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await expect(
      call('DeleteVirtualMachine', { name: 'shop/web', ...probe }, 'bank'),
    ).rejects.toMatchObject({ code: 'NOT_FOUND' })

    const request = { name: 'web', updateMask: 'priority', runPolicy: 'RUN_POLICY_HALTED' }
    for (const role of ['viewer', 'operator'] as const) {
      await expect(call('UpdateVirtualMachine', request, '', { role })).rejects.toMatchObject(
        denied,
      )
    }
  })
})

describe('an idempotency key', () => {
  const once = (idempotencyKey: string, method: string, request: object, tenant = 'shop') =>
    cluster.submit(method, request, tenant, { idempotencyKey })

  it.each([
    ['CreateVirtualMachine', vm('db')],
    ['PowerVirtualMachine', { name: 'db', action: 'POWER_ACTION_RESTART' }],
    ['CloneVirtualMachine', { virtualMachine: 'web', name: 'copy' }],
    ['RollbackSnapshot', { snapshot: 'monday' }],
    ['RestoreSnapshot', { snapshot: 'monday', volume: 'one' }],
    ['RestoreBackup', { backup: 'monday', name: 'two' }],
    ['ResizeVolume', { name: 'data', sizeBytes: 2 ** 24, expectedGeneration: 1 }],
    ['RunSchedule', { name: 'yearly' }],
    ['UpdateLabels', { kind: 'vm', name: 'db', setLabels: { a: 'b' } }],
  ])('applies %s once, also across a leader change', async (method, request) => {
    const essence = (response: object): unknown[] => [
      Reflect.get(response, 'operation') ?? Reflect.get(response, 'labels'),
      Object.values(response).find((value) => value?.meta)?.meta.uid,
    ]

    const send = () => once(method, method, request).then(essence)
    const [first, concurrent] = await Promise.all([send(), send()])
    expect(concurrent).toEqual(first)
    await cluster.wait(4)
    await cluster.failOver()

    const { revision } = cluster.state
    expect(await send()).toEqual(first)
    expect(cluster.state.revision).toBe(revision)
  })

  it('keeps a retried delete from deleting a new resource of the same name, and a retried create from recreating a deleted one', async () => {
    const request = { name: 'scratch', spec: SIZE }
    await once('create', 'CreateVolume', request)
    await once('delete', 'DeleteVolume', request)
    await cluster.wait(1)
    await expect(once('create', 'CreateVolume', request)).rejects.toThrow('was not repeated')
    await call('CreateVolume', request, 'shop')
    expect(await once('delete', 'DeleteVolume', request)).toEqual({})
    expect(cluster.state.volumes.get('shop/scratch')!.meta.deletionRequestedAt).toBeUndefined()
  })

  it('keeps a retried request from issuing a second token', async () => {
    const create = () => once('token', 'CreateUserToken', { user: 'eve', role: 'ROLE_VIEWER' }, '')
    await create()
    await expect(create()).rejects.toMatchObject({ reason: 'already-applied' })
    expect(cluster.state.userTokens.size).toBe(1)
  })

  it('is bound to the first accepted request that uses it, separately for each caller, and expires after a day', async () => {
    const create = (fields: object, tenant?: string) =>
      once('k', 'CreateVolume', { name: 'k', spec: SIZE, ...fields }, tenant)

    await expect(once('a b', 'CreateVolume', {})).rejects.toThrow('without spaces')
    await expect(create({ spec: { sizeBytes: 2 ** 50 } })).rejects.toThrow()
    await create({ dryRun: true })
    await create({ labels: { a: '1', b: '2' } })
    await create({ labels: { b: '2', a: '1' } })
    await expect(create({ name: 'other' })).rejects.toThrow('was used for another request')
    expect(await create({}, 'bank')).toMatchObject({ volume: { meta: { tenant: 'bank' } } })

    const { admission, pipeline } = cluster.term()

    async function expireAfter(hours: number): Promise<number> {
      const now = cluster.clock.now() + hours * 3_600_000
      const stamp = { ...admission.stamp('controller/history'), now }
      await pipeline.submit({ type: 'ExpireRecords', stamp })
      return cluster.state.table('idempotencyKey').size
    }

    expect(await expireAfter(23)).toBeGreaterThan(1)
    expect(await expireAfter(25)).toBe(0)
  })
})

it('claims that Kubernetes admitted beyond the quota get no volume', async () => {
  const storage = (count: number) => ({ storageBytes: count * 2 ** 24 })
  const asLayer = (method: string, request: object) =>
    call(method, { tenant: 'kube', ...request }, '', { role: 'kubernetes' })

  function provision(name: string): Promise<object> {
    const kubernetes = { kind: 'PersistentVolumeClaim', namespace: 'tenant-kube', name, uid: name }
    return asLayer('CreateVolume', { name, kubernetes, spec: { ...SIZE, sizeBytes: 2 ** 24 } })
  }

  await call('CreateTenant', { name: 'kube', spec: { quota: storage(2) } })

  for (const enforced of [storage(2), storage(3)]) {
    expect(await asLayer('GrantQuota', { enforced, used: storage(3) })).toMatchObject({
      limits: { storageBytes: 2n ** 25n },
    })
  }

  for (const name of ['pvc-1', 'pvc-2']) await provision(name)
  await expect(provision('pvc-3')).rejects.toMatchObject({ reason: 'over-quota' })
})

it('CheckSpec returns taints in the same form in which UpdateNode stores them', async () => {
  const name = (await list('Node'))[0]!.meta.name
  const taints = ['b', 'a'].map((key) => ({ key, effect: 'PreferNoSchedule' }))
  const sorted = { spec: { taints: taints.toReversed() } }
  const update = { name, setTaints: taints, dryRun: true }
  expect(await cluster.submit('UpdateNode', update)).toMatchObject({ node: sorted })

  const check = { kind: 'node', name, spec: { taints } }
  expect(await cluster.submit('CheckSpec', check)).toMatchObject(sorted)
})
