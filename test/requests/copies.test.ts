/** A clone or restored copy keeps its source's protection, but not its traffic or placement. */
import { NO_TRAFFIC_LABEL } from '@keelson/shared/copies'
import { describe, expect, it } from 'vitest'
import { backendVms } from '../../coordinator/src/kinds/index.ts'
import { dataReplicas, type VmRecord } from '../../coordinator/src/state/index.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { network, nic, patchSpec, vm } from './examples.ts'

const MIB = 2 ** 20
const CLONE = { virtualMachine: 'web', name: 'copy', start: true }

function disks(count: number, spec: object = {}): object[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `d${index}`,
    newVolume: { spec: { sizeBytes: MIB, replicas: 1, ...spec } },
  }))
}

const getVm = ({ state }: TestCluster, name: string): VmRecord => state.virtualMachines.get(name)!
const nodesOf = ({ state }: TestCluster, volume: string): string[] =>
  dataReplicas(state.volumes.get(volume)!).map(({ node }) => node)

const noting = (text: string): object => ({
  notes: expect.arrayContaining([expect.stringContaining(text)]),
})

it('a cloned or restored VM keeps its security groups and limits, and gets load balancer traffic only on request', async () => {
  await using cluster = await startBackupCluster()
  const { call, run, state } = cluster
  const interfaces = [{ name: 'eth0', network: 'lan', limitBitsPerSecond: 10 ** 8 }]
  const rules = { nodes: ['n0'], pinned: true }
  await call('CreateNetwork', network('lan', '10.1.0'))
  await call('CreateRouter', { name: 'edge', spec: { networks: ['lan'] } })
  await call('CreateVirtualMachine', vm('client', nic('lan')))
  await run('CreateVirtualMachine', vm('web', { interfaces, rules, disks: disks(1) }))
  await run('CreateVmSnapshot', { name: 'monday', virtualMachine: 'web' })
  await run('CreateBackup', { name: 'monday', virtualMachine: 'web' })
  await call('UpdateVirtualMachine', { name: 'web', setLabels: { zone: 'dmz', owner: 'ada' } })
  await call('CreateSecurityGroup', { name: 'closed', spec: { machineSelector: 'app=web,zone' } })

  const ports = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
  const spec = { router: 'edge', network: 'lan', machineSelector: 'app=web', ports }
  await call('CreateLoadBalancer', { name: 'front', spec })

  const backends = (): string[] =>
    backendVms(state, state.table('loadBalancer').get('front')!).map(({ name }) => name)

  const ways = [
    ['CloneVirtualMachine', 'clone', { virtualMachine: 'web' }],
    ['CloneVirtualMachine', 'old', { snapshot: 'monday' }],
    ['RestoreBackup', 'restored', { backup: 'monday' }],
  ] as const

  for (const [method, prefix, source] of ways) {
    for (const [suffix, labels] of Object.entries({
      a: {},
      b: { env: 'test' },
      asked: { app: 'web' },
    })) {
      const name = `${prefix}-${suffix}`
      await run(method, { ...source, name, labels, start: true })
      const copy = getVm(cluster, name)
      expect(copy).toMatchObject({
        meta: { labels: { app: 'web', zone: 'dmz', ...labels } },
        spec: { interfaces, rules: { nodes: [], pinned: false } },
        status: { phase: 'Running' },
      })
      expect(copy.meta.labels).not.toHaveProperty('owner')
    }

    const leaving = { ...source, name: 'open', labels: { app: 'other' }, dryRun: true }
    expect(await call(method, leaving)).toMatchObject(noting('security group "closed"'))
  }

  expect(await call('GetSecurityGroup', { name: 'closed' })).toMatchObject({
    securityGroup: { status: { machineCount: 10 } },
  })
  expect(backends()).toEqual(['clone-asked', 'old-asked', 'restored-asked', 'web'])
  await call('UpdateVirtualMachine', { name: 'old-a', removeLabels: [NO_TRAFFIC_LABEL] })
  expect(backends()).toContain('old-a')
  await run('DeleteVirtualMachine', { name: 'web', keepVolumes: true })
  await cluster.wait(10)
  await run('RestoreBackup', { backup: 'monday' })
  expect(getVm(cluster, 'web').spec.rules).toMatchObject(rules)
  expect(backends()).toContain('web')
  expect(cluster.problems).toEqual([])
})

describe('the placement of a clone', () => {
  /** Only one VM of this size fits on a node. */
  async function withTemplate(spec: object, drbd: 8 | 9 = 9): Promise<TestCluster> {
    const cluster = await startCluster({ capabilities: ['transfer'], drbd })
    await cluster.call('CreateVolume', { name: 'iso', spec: { sizeBytes: MIB, nodes: ['n0'] } })

    const compute = { vcpus: 1, memoryBytes: 100 * 2 ** 30 }
    await cluster.call(
      'CreateVirtualMachine',
      vm('web', { compute, rules: { nodes: ['n0'] }, ...spec }),
    )
    await cluster.wait(11)
    return cluster
  }

  it.each([
    ['unreplicated disks', 9, { disks: disks(2, { nodes: ['n0'] }) }, {}],
    ['DRBD 8.4', 8, { disks: disks(1, { replicas: 2 }) }, {}],
    ['fewer replicas', 9, { disks: disks(2, { replicas: 2 }) }, { replicas: 1 }],
    [
      'required locality',
      9,
      { disks: disks(1, { replicas: 2 }), volumeLocality: 'VOLUME_LOCALITY_REQUIRED' },
      {},
    ],
    ['a CD', 9, { disks: [...disks(1), { name: 'cd', volume: 'iso', readOnly: true }] }, {}],
  ] as const)(
    'spreads clones over all nodes, with %s and across a leader change',
    async (_, drbd, spec, flags) => {
      await using cluster = await withTemplate(spec, drbd)
      await cluster.call('CreateVmSnapshot', { name: 'base', virtualMachine: 'web' })
      await cluster.wait(2)

      const request = { ...CLONE, ...flags, snapshot: 'base' }
      for (const name of 'abc') await cluster.call('CloneVirtualMachine', { ...request, name })
      await expect(cluster.call('CloneVirtualMachine', request)).rejects.toThrow('cannot be placed')
      await cluster.restart(await cluster.records())
      await cluster.connect()
      await cluster.wait(8)

      for (const name of 'abc') {
        const { node, phase } = getVm(cluster, name).status
        expect(phase).toBe('Running')
        expect(nodesOf(cluster, `${name}-d0`)).toContain(node)
      }

      expect([cluster.state.runningOperations(), cluster.problems]).toEqual([[], []])
    },
  )

  it('uses the requested nodes and storage class, and accepts a start request before the clone is complete', async () => {
    await using cluster = await withTemplate({ disks: disks(1) })
    const { call } = cluster
    await call('CreateStorageClass', { name: 'twice', spec: { replicas: 2 } })
    await call('CloneVirtualMachine', { ...CLONE, start: false, nodes: ['n3'] })
    await call('UpdateVirtualMachine', { name: 'copy', runPolicy: 'RUN_POLICY_ALWAYS' })
    await call('CloneVirtualMachine', {
      ...CLONE,
      name: 'safe',
      nodes: ['n2'],
      storageClass: 'twice',
    })
    await cluster.wait(6)
    expect(getVm(cluster, 'copy').status).toMatchObject({ node: 'n3', phase: 'Running' })
    expect(nodesOf(cluster, 'safe-d0')).toHaveLength(2)
    expect(nodesOf(cluster, 'safe-d0')).toContain('n2')
  })

  it('reserves its node and the space of all disks from the start', async () => {
    await using cluster = await withTemplate({ disks: disks(3) })
    const { state, submit } = cluster
    const pool = [...state.nodeIndex.poolsOn('n3')][0]!
    const compute = { vcpus: 1, memoryBytes: 100 * 2 ** 30 }

    await submit('CloneVirtualMachine', { ...CLONE, nodes: ['n3'] })
    expect(state.nodeIndex.candidate(pool)?.promisedBytes).toBe(3 * MIB)
    await expect(
      submit('CreateVirtualMachine', vm('rival', { compute, rules: { nodes: ['n3'] } })),
    ).rejects.toThrow('cannot be placed')

    await cluster.wait(8)
    expect(getVm(cluster, 'copy').status).toMatchObject({ node: 'n3', phase: 'Running' })
    expect(state.nodeIndex.candidate(pool)?.promisedBytes).toBe(3 * MIB)
  })

  it.each(['VolumeMove', 'VirtualMachineClone'])(
    'is undone if the %s is cancelled',
    async (kind) => {
      await using cluster = await withTemplate({ disks: disks(1) })
      const { agents, call, state } = cluster
      agents[3]!.disconnect()
      await call('CloneVirtualMachine', { ...CLONE, nodes: ['n3'] })
      await cluster.wait(2)

      const { name } = state.runningOperations().find((one) => one.kind === kind)!.meta
      await call('CancelOperation', { name })
      await cluster.connect([agents[3]!])
      expect(state.virtualMachines.sortedIds()).toEqual(['web'])
      expect(state.volumes.sortedIds()).toEqual(['iso', 'web-d0'])
    },
  )

  it("falls back to the source's node if the disk's move is cancelled and the clone fits there", async () => {
    const compute = { vcpus: 16, memoryBytes: 32 * 2 ** 30 }
    await using cluster = await withTemplate({ compute, disks: disks(1) })
    const { agents, call, state } = cluster
    for (const agent of agents.slice(1)) agent.disconnect()
    const { operation } = (await call('CloneVirtualMachine', CLONE)) as { operation: string }
    await cluster.wait(2)
    await call('CancelOperation', { name: state.volumes.get('copy-d0')!.status.move!.operation })
    await cluster.wait(3)
    expect(state.operations.get(operation)?.phase).toBe('Succeeded')
    expect(getVm(cluster, 'copy').status).toMatchObject({ node: 'n0', phase: 'Running' })
  })

  it('supports as many disks as a new VM may have', async () => {
    await using cluster = await withTemplate({ disks: disks(16, { replicas: 2 }) })
    await cluster.call('CloneVirtualMachine', CLONE)
    await cluster.wait(3)
    expect(getVm(cluster, 'copy').status.phase).toBe('Running')
  })
})

describe('the protection of a storage class or pool', () => {
  async function withBackup(classSpec: object): Promise<BackupCluster> {
    const cluster = await startBackupCluster(undefined, 1, ['luks'])
    const records = await cluster.records()
    const pool = [...records.keys()].find((key) => key.startsWith('pool/n2/'))!
    await cluster.restart(patchSpec(records, pool, { encryption: { tpm: true, tang: [] } }))
    await cluster.connect()
    await cluster.call('CreateStorageClass', { name: 'vault', spec: { replicas: 1, ...classSpec } })
    await cluster.call('CreateStorageClass', { name: 'plain', spec: { replicas: 1 } })

    const spec = {
      runPolicy: 'RUN_POLICY_HALTED',
      disks: disks(1, { storageClass: 'vault', nodes: ['n2'] }),
    }

    await cluster.run('CreateVirtualMachine', vm('web', spec))
    await cluster.run('CreateBackup', { name: 'monday', virtualMachine: 'web' })
    return cluster
  }

  it.each([{ encrypted: true }, {}])('keeps copies encrypted, with the class %j', async (spec) => {
    await using cluster = await withBackup(spec)
    const clone = { volume: 'web-d0', name: 'twin', replicas: 2, dryRun: true }
    await expect(cluster.call('CloneVolume', clone)).rejects.toThrow('cannot be placed')
    expect(await cluster.call('CloneVolume', { ...clone, storageClass: 'plain' })).toMatchObject({
      warning: expect.stringContaining('encrypt'),
    })
    await cluster.run('DeleteVirtualMachine', { name: 'web' })
    await cluster.run('DeleteStorageClass', { name: 'vault' })

    for (const name of 'ab') {
      await cluster.run('RestoreBackup', { backup: 'monday', name })
      expect(nodesOf(cluster, `${name}-d0`)).toEqual(['n2'])
      expect(cluster.state.volumes.get(`${name}-d0`)!.spec.encrypted).toBeUndefined()
    }

    await using fresh = await startBackupCluster(cluster.store, 2)
    await fresh.call('CreateStorageClass', { name: 'vault', spec: { replicas: 1 } })
    await expect(fresh.call('RestoreBackup', { backup: 'monday' })).rejects.toThrow('was encrypted')

    const accepted = await fresh.call('RestoreBackup', { backup: 'monday', storageClass: 'vault' })
    expect(accepted).toMatchObject(noting('does not require encryption'))
  })

  it('lets a restore drop the I/O limits of a deleted storage class only if the user names another class', async () => {
    await using cluster = await withBackup({ vmDiskLimits: { iops: 100 } })
    await cluster.run('DeleteVirtualMachine', { name: 'web' })
    await cluster.run('DeleteStorageClass', { name: 'vault' })
    await expect(cluster.call('RestoreBackup', { backup: 'monday' })).rejects.toThrow('I/O limits')

    const accepted = await cluster.call('RestoreBackup', {
      backup: 'monday',
      storageClass: 'plain',
    })

    expect(accepted).toMatchObject(noting('I/O limits'))
  })
})
