/** Reinstall, rescue mode and password reset through the API, with all invariants checked. */
import type { Operation } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { desiredVmSpec } from '../../coordinator/src/kinds/vms/vm/desired-item.ts'
import type { VmRecord } from '../../coordinator/src/state/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { network, nic, vm } from './examples.ts'

const MIB = 2 ** 20
const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA'
const WEB = { name: 'web' }
const NEW = { name: 'web', image: 'new' }
const ORIGINAL = ['web-data', 'web-root']

let cluster: TestCluster

const getVm = (): VmRecord => cluster.state.virtualMachines.get('shop/web')!
const sentToNode = (): ItemSpec<'machine'> =>
  desiredVmSpec(cluster.state, getVm(), getVm().status.node)

const volumes = (): string[] =>
  cluster.state.volumes.sortedIds().flatMap((id) => id.split('shop/')[1] ?? [])

async function begin(method: string, request: object): Promise<string> {
  return ((await cluster.submit(method, request, 'shop')) as { operation: string }).operation
}

async function finish(name: string): Promise<Operation | undefined> {
  for (let second = 0; second < 60 && cluster.state.runningOperations().length > 0; second++) {
    await cluster.wait(1)
  }

  await cluster.wait(3)
  return cluster.state.operations.get(name)
}

async function run(method: string, request: object): Promise<Operation | undefined> {
  return finish(await begin(method, request))
}

function manifest(image: string, replicas: number = 2): object {
  const disks = [
    { name: 'root', newVolume: { spec: { sizeBytes: 8 * MIB, replicas, image } } },
    { name: 'data', newVolume: { spec: { sizeBytes: 8 * MIB, replicas } } },
  ]

  return vm('web', { disks, cloudInit: { sshKeys: [KEY], userData: '#!/bin/sh\n' }, ...nic('lan') })
}

async function createVm(replicas: number = 2, quota: object = {}): Promise<void> {
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota } })
  await cluster.call('CreateNetwork', network('lan', '10.1.0'), 'shop')
  await run('CreateVirtualMachine', manifest('old', replicas))
}

beforeEach(async () => {
  cluster = await startCluster()
  const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), private: false }
  for (const name of ['old', 'new']) await cluster.call('CreateImage', { name, spec })
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

describe('a VM reinstall', () => {
  it.each([1, 2])('replaces only the boot disk, at full quota (%i replicas)', async (replicas) => {
    await createVm(replicas, { storageBytes: 24 * MIB, volumes: 2 })
    await run('ResizeVolume', { name: 'web-root', sizeBytes: 16 * MIB })
    await run('UpdateLabels', { kind: 'volume', name: 'web-root', setLabels: { tier: 'gold' } })

    const { meta, status } = getVm()
    await expect(begin('ReinstallVirtualMachine', { ...NEW, keepVolume: true })).rejects.toThrow(
      'has a quota',
    )
    expect(
      await cluster.call('ReinstallVirtualMachine', { ...NEW, dryRun: true }, 'shop'),
    ).toMatchObject({ operation: '', deletedVolumes: ['web-root'] })
    expect(volumes()).toEqual(ORIGINAL)

    expect(await run('ReinstallVirtualMachine', NEW)).toMatchObject({ phase: 'Succeeded' })
    expect(volumes()).toEqual(['web-data', 'web-root-2'])
    expect(getVm()).toMatchObject({
      meta: { uid: meta.uid },
      status: { phase: 'Running', node: status.node, interfaces: status.interfaces },
    })

    const root = cluster.state.volumes.get('shop/web-root-2')!
    expect(root.spec).toMatchObject({ image: 'new', sizeBytes: 16 * MIB, replicas, nodes: [] })
    expect(root.meta.labels).toEqual({ tier: 'gold' })

    // The manifest matches again once it names the new image.
    await run('CreateVirtualMachine', manifest('new', replicas))
    await run('DeleteVirtualMachine', WEB)
    await cluster.wait(12)
    expect(volumes()).toEqual([])
  })

  it('runs once per request ID, also across a leader change', async () => {
    await createVm()
    const request = { ...NEW, requestId: 'a', sshKeys: [`${KEY} next\n`] }
    const operation = await begin('ReinstallVirtualMachine', request)
    await expect(begin('ReinstallVirtualMachine', NEW)).rejects.toThrow('is being reinstalled')
    await cluster.failOver()
    await finish(operation)
    expect((await run('ReinstallVirtualMachine', request))?.meta.name).toBe(operation)
    expect(getVm().status.reinstalls).toBe(1)
    expect(getVm().spec.cloudInit).toEqual({ sshKeys: [`${KEY} next`], userData: '#!/bin/sh\n' })
    await expect(run('ReinstallVirtualMachine', { ...request, image: 'old' })).rejects.toThrow(
      'another request',
    )
  })

  it('needs keepVolume if the old boot disk has snapshots, and a rollback then returns the VM to the old disk', async () => {
    await createVm()
    await run('CreateVmSnapshot', { name: 'monday', virtualMachine: 'web' })
    await expect(run('ReinstallVirtualMachine', NEW)).rejects.toThrow('has snapshots')
    await run('ReinstallVirtualMachine', { ...NEW, keepVolume: true })
    expect(getVm().status.disks[0]?.volume).toBe('shop/web-root-2')

    const rollback = { ...WEB, snapshot: 'monday', restart: true }
    const planned = await cluster.submit(
      'RollbackVirtualMachine',
      { ...rollback, dryRun: true },
      'shop',
    )

    expect(planned).toMatchObject({
      detachedVolumes: ['web-root-2'],
      overwrittenVolumes: ['web-root', 'web-data'],
    })

    await run('RollbackVirtualMachine', rollback)
    expect(getVm().status.disks[0]?.volume).toBe('shop/web-root')
  })

  it.each([
    ['ProtectVirtualMachine', 'web'],
    ['ProtectVolume', 'web-root'],
  ])(
    'keeps the old boot disk after %s, even if the reinstall had already started',
    async (method, name) => {
      await createVm()
      const operation = await begin('ReinstallVirtualMachine', NEW)
      await begin(method, { name, enabled: true })
      expect((await finish(operation))?.message).toContain('kept volume')
      expect(volumes()).toContain('web-root')
      await expect(run('ReinstallVirtualMachine', NEW)).rejects.toThrow('deletion protection')
    },
  )

  it('moves the anti-affinity group membership from the retained old boot disk to the new one', async () => {
    await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
    const rules = { groups: [{ name: 'pair', relation: 'RULE_RELATION_APART' }] }
    const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: 8 * MIB, rules } } }]
    await run('CreateVirtualMachine', vm('web', { disks }))
    await run('ReinstallVirtualMachine', { ...NEW, keepVolume: true })

    const members = volumes().filter(
      (name) => cluster.state.volumes.get(`shop/${name}`)!.spec.rules?.groups.length,
    )

    expect([volumes().length, members]).toEqual([2, ['web-root-2']])
  })

  it('leaves the VM running if the new volume is deleted', async () => {
    await createVm()
    const before = getVm()
    const operation = await begin('ReinstallVirtualMachine', NEW)
    await begin('DeleteVolume', { name: 'web-root-2' })
    expect(await finish(operation)).toMatchObject({ phase: 'Failed' })
    expect([getVm().spec, getVm().status]).toEqual([before.spec, before.status])
  })

  it('can be cancelled while the guest shuts down', async () => {
    await createVm()
    const agent = cluster.agents.find(({ node }) => node === getVm().status.node)!
    agent.setStatus('machine', { state: 'Running' })

    const name = await begin('ReinstallVirtualMachine', NEW)
    await cluster.wait(20)
    expect(getVm().status.phase).toBe('Stopping')
    await cluster.call('CancelOperation', { name })
    await finish(name)
    expect(getVm()).toMatchObject({ spec: { runPolicy: 'Always' }, status: { phase: 'Running' } })
    expect(volumes()).toEqual(ORIGINAL)
  })
})

describe('rescue mode', () => {
  it.each(['ALWAYS', 'MANUAL', 'HALTED'])(
    'restores the run policy %s when it ends',
    async (policy) => {
      await createVm(2, { storageBytes: 16 * MIB })
      await run('UpdateVirtualMachine', { ...WEB, runPolicy: `RUN_POLICY_${policy}` })

      const { meta, spec, status } = getVm()
      expect(await run('RescueVirtualMachine', NEW)).toMatchObject({ phase: 'Succeeded' })
      expect(await begin('RescueVirtualMachine', NEW)).toBe('')
      expect(getVm()).toMatchObject({ spec: { disks: spec.disks }, status: { phase: 'Running' } })

      const { disks } = sentToNode()
      expect(disks.map(({ name }) => name)).toEqual([
        'keelson.rescue',
        'root',
        'data',
        'cloud-init',
      ])

      const seed = JSON.stringify(disks[3]!.files)
      expect(seed).toContain(KEY)
      expect(seed).not.toMatch(new RegExp(`${meta.uid}|/bin/sh`))

      await run('UnrescueVirtualMachine', WEB)
      expect(await begin('UnrescueVirtualMachine', WEB)).toBe('')
      expect([getVm().spec, getVm().status.phase]).toEqual([spec, status.phase])
      expect(volumes()).toEqual(ORIGINAL)
    },
  )

  it('stays active through a migration and a rollback, and a clone of the VM gets no rescue disk', async () => {
    await createVm()
    await run('RescueVirtualMachine', NEW)

    const { node } = getVm().status
    await cluster.call('MoveVirtualMachine', { name: 'shop/web' })
    await finish('')
    expect(getVm().status.node).not.toBe(node)
    await run('CreateVmSnapshot', { name: 'monday', virtualMachine: 'web' })
    await run('RollbackVirtualMachine', { ...WEB, snapshot: 'monday', restart: true })
    await run('DeleteVmSnapshot', { name: 'monday' })
    expect(sentToNode().disks[0]?.name).toBe('keelson.rescue')
    await run('CloneVirtualMachine', { virtualMachine: 'web', name: 'copy' })
    await run('DeleteVirtualMachine', { ...WEB, keepVolumes: true })
    await cluster.wait(12)
    expect(volumes()).toEqual(['copy-data', 'copy-root', ...ORIGINAL])
  })

  it('refuses to boot the image that the VM was installed from, to reuse the rescue disk, or to add a second one over quota', async () => {
    await createVm(1, { storageBytes: 24 * MIB })
    const own = { name: 'root', newVolume: { spec: { sizeBytes: MIB } } }
    await run('CreateVirtualMachine', vm('db', { disks: [own] }))
    await expect(run('RescueVirtualMachine', { ...WEB, image: 'old' })).rejects.toThrow('installed')
    await run('RescueVirtualMachine', NEW)
    await expect(run('RescueVirtualMachine', { ...NEW, name: 'db' })).rejects.toThrow('has a quota')
    await expect(run('ReinstallVirtualMachine', NEW)).rejects.toThrow('is in rescue mode')
    await expect(run('DeleteVolume', { name: 'web-rescue' })).rejects.toThrow('is used by')

    const disks = [{ name: 'root', volume: 'web-rescue' }]
    await expect(run('CreateVirtualMachine', vm('next', { disks }))).rejects.toThrow('rescue disk')
  })
})

it.each(['ReinstallVirtualMachine', 'RescueVirtualMachine'])(
  '%s hides a private image from tenants',
  async (method) => {
    await createVm()
    const spec = { url: 'https://images.invalid/os', sha256: 'b'.repeat(64), private: true }
    await cluster.call('CreateImage', { name: 'internal', spec })
    await expect(run(method, { ...WEB, image: 'internal' })).rejects.toThrow('does not exist')
  },
)

it('a repeated rescue is refused once its image was replaced', async () => {
  await createVm()
  await run('RescueVirtualMachine', NEW)
  await run('RescueVirtualMachine', NEW)

  const { spec } = cluster.state.table('image').get('new')!
  await cluster.call('DeleteImage', { name: 'new' })
  await cluster.wait(3)
  await cluster.call('CreateImage', { name: 'new', spec })
  await expect(run('RescueVirtualMachine', NEW)).rejects.toThrow('rescue mode')
})

it('a password reset reaches the guest once, after all checks, and is not stored', async () => {
  await createVm()
  const credentials = { user: 'root', password: 'correct horse' }
  const reset = (change: object = {}): Promise<object> =>
    cluster.call('ResetVirtualMachinePassword', { ...WEB, ...credentials, ...change }, 'shop', {
      idempotencyKey: 'a',
    })

  await expect(reset()).rejects.toThrow('cannot reset passwords')

  const sent = vi.spyOn(cluster.term().dispatcher, 'setGuestPassword').mockResolvedValue()
  await expect(reset({ password: 'a\nbin:b' })).rejects.toThrow('password: must have')
  await expect(reset({ user: 'root:a' })).rejects.toThrow('user: is not')
  await expect(reset({ expectedUid: 'other' })).rejects.toThrow('not the expected')
  await reset({ dryRun: true })
  await reset()
  await reset()

  const { meta, status } = getVm()
  expect(sent.mock.calls).toEqual([[status.node, { vmUid: meta.uid, ...credentials }]])

  const stored = [...(await cluster.records()).values()].join()
  expect(stored).toContain('VirtualMachinePasswordReset')
  expect(stored).not.toContain(credentials.password)
})

describe('an operation that restarts the VM', () => {
  it.each([
    ['ReinstallVirtualMachine', { ...NEW, keepVolume: true }],
    ['RescueVirtualMachine', NEW],
    ['RollbackVirtualMachine', { ...WEB, snapshot: 'monday', restart: true }],
  ])('%s succeeds over a lowered quota and on a cordoned node', async (method, request) => {
    await createVm(1)
    await run('CreateVmSnapshot', { name: 'monday', virtualMachine: 'web' })
    await cluster.call('UpdateTenant', {
      name: 'shop',
      updateMask: 'quota.cpuMillis',
      specPatch: { quota: { cpuMillis: 1 } },
    })

    const { node } = getVm().status

    const operation = await begin(method, request)
    await cluster.submit('UpdateNode', { name: node, schedulable: false })

    expect(await finish(operation)).toMatchObject({ phase: 'Succeeded' })
    expect(getVm().status).toMatchObject({ phase: 'Running', node })
  })
})

describe('a temporary reinstall or rescue volume that exceeds the quota', () => {
  it('makes the reinstall fail if the old boot disk becomes protected, because the quota cannot hold both', async () => {
    await createVm(1, { storageBytes: 16 * MIB })
    const operation = await begin('ReinstallVirtualMachine', NEW)
    await expect(begin('ProtectVolume', { name: 'web-root-2', enabled: true })).rejects.toThrow(
      'temporary disk',
    )
    await begin('ProtectVirtualMachine', { ...WEB, enabled: true })

    expect((await finish(operation))?.message).toContain('no space for both boot volumes')
    expect([volumes(), getVm().status.phase]).toEqual([ORIGINAL, 'Running'])
  })

  it('cannot be snapshotted, and while it exists, a child tenant gets no rescue volume beyond the quota', async () => {
    await createVm(1, { storageBytes: 24 * MIB })
    await cluster.call('CreateTenant', {
      name: 'shop-dev',
      spec: { parent: 'shop', quota: { storageBytes: MIB } },
    })

    const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: MIB } } }]
    await cluster.call('CreateVirtualMachine', vm('db', { disks }), 'shop-dev')
    await run('RescueVirtualMachine', NEW)

    await expect(run('CreateSnapshot', { name: 's', volume: 'web-rescue' })).rejects.toThrow(
      'temporary disk',
    )
    await expect(
      cluster.call('RescueVirtualMachine', { ...NEW, name: 'db' }, 'shop-dev'),
    ).rejects.toThrow('has a quota')
  })
})

it('a reinstall names the scheduled snapshots that it deletes, and the remaining snapshots expire as usual', async () => {
  await createVm(1)
  const spec = { action: 'SCHEDULE_ACTION_SNAPSHOT', cron: '@yearly', keepLast: 2 }
  await run('CreateSchedule', { name: 'h', spec })

  const runSchedule = async (): Promise<readonly string[]> => {
    await run('RunSchedule', { name: 'h' })
    await cluster.wait(30)
    return [...cluster.state.snapshots.sortedIds()]
  }

  const [data, root] = await runSchedule()

  expect(
    await cluster.call('ReinstallVirtualMachine', { ...NEW, dryRun: true }, 'shop'),
  ).toMatchObject({
    deletions: { volumes: ['web-root'], snapshots: [root!.replace('shop/', '')] },
  })
  await run('ReinstallVirtualMachine', NEW)

  expect(await runSchedule()).toContain(data)
  expect(await runSchedule()).not.toContain(data)
})

it('an update warns that new SSH keys do not reach the guest', async () => {
  await createVm(1)
  const request = {
    ...WEB,
    updateMask: 'cloudInit.sshKeys',
    specPatch: { cloudInit: { sshKeys: [`${KEY} next`] } },
  }

  expect(await cluster.call('UpdateVirtualMachine', request, 'shop')).toMatchObject({
    warning: expect.stringContaining('keelson vm rescue enable'),
  })
})
