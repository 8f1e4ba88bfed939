/** Backup targets, VM restores on the same and on an empty cluster, and tenant isolation. */
import { inspect } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type BackupCluster, SECRETS, startBackupCluster } from './backup-cluster.ts'
import { EXTERNAL, network, nic, vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 2 }
const PUBLIC = network('out', '192.0.2', { ...EXTERNAL, sharedWithChildren: true })
const NAS = { name: 'nas', spec: { location: '/mnt/backups' } }
let cluster: BackupCluster

beforeEach(async () => {
  cluster = await startBackupCluster()
  const asShop = (method: string, request: object) => cluster.call(method, request, 'shop')
  for (const name of ['shop', 'bank']) {
    await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  }

  await cluster.call('CreateNetwork', PUBLIC)
  await asShop('CreateNetwork', network('lan', '10.1.0'))
  await asShop('CreateVolume', { name: 'tools', spec: SIZE })
  await asShop('CreateVirtualMachine', vm('first', nic('lan')))

  const disks = [
    { name: 'root', newVolume: { spec: SIZE } },
    { name: 'log', newVolume: { spec: SIZE } },
    { name: 'cd', volume: 'tools', readOnly: true },
  ]

  const rules = { tolerations: [{ key: 'gpu' }] }
  await cluster.run('CreateVirtualMachine', {
    ...vm('web', { ...nic('lan'), disks, rules }),
    tenant: 'shop',
  })

  const exit = { network: 'out', floatingAddresses: [{ virtualMachine: 'web' }] }
  await asShop('CreateRouter', { name: 'edge', spec: { networks: ['lan'], exit } })
  await asShop('CreateSecurityGroup', { name: 'db', spec: { machineSelector: 'app=db' } })
  await asShop('CreateSecurityGroup', { name: 'all', spec: { rules: [{ groups: ['db'] }] } })

  const ports = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
  await asShop('CreateLoadBalancer', {
    name: 'front',
    spec: { router: 'edge', network: 'lan', machineSelector: 'app=web', ports },
  })
  await cluster.wait(11)
  await cluster.run('CreateBackup', { name: 'a', virtualMachine: 'web' }, 'shop')
})

afterEach(async () => {
  await using ended = cluster
  expect(ended.problems).toEqual([])
})

async function assignToShop({ call }: BackupCluster, ...backups: string[]): Promise<void> {
  await call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  for (const name of backups) await call('AssignBackup', { name, tenant: 'shop' })
}

describe("the backups of another cluster's tenant", () => {
  async function connectSiteB(): Promise<BackupCluster> {
    const manifests = new Map(cluster.store.manifests)
    cluster.store.manifests.clear()

    const site = await startBackupCluster(cluster.store, 2)
    for (const name of ['shop', 'bank']) {
      await site.call('CreateTenant', { name, spec: { quota: {} } })
    }

    for (const [uid, stored] of manifests) cluster.store.manifests.set(uid, stored)

    await site.run('ScanBackupTarget', NAS)
    return site
  }

  function forgetTenantUids(): void {
    for (const { manifest } of cluster.store.manifests.values()) delete manifest.record.tenantUid
  }

  it.each(['with', 'without'])(
    'never go to a tenant of the same name, %s a recorded UID',
    async (uid) => {
      if (uid === 'without') forgetTenantUids()

      await using site = await connectSiteB()
      expect(await site.call('ListBackups', {}, 'shop')).toMatchObject({ backups: [] })
      expect(await site.call('ListBackups', { where: ['status.formerTenant=shop'] })).toMatchObject(
        {
          backups: [{ meta: { name: 'a', tenant: undefined } }],
        },
      )
      await expect(site.call('RestoreBackup', { backup: 'a' }, 'shop')).rejects.toMatchObject({
        code: 'NOT_FOUND',
      })
      await expect(
        site.call('AssignBackup', { name: 'a', tenant: 'shop' }, 'shop'),
      ).rejects.toMatchObject({
        code: 'PERMISSION_DENIED',
      })
    },
  )

  it('stay with the tenant that the administrator chooses, who learns nothing of the former one', async () => {
    await using site = await connectSiteB()
    await expect(site.call('AssignBackup', { name: 'a', tenant: 'bnak' })).rejects.toThrow(
      'does not exist',
    )
    await site.call('AssignBackup', { name: 'a', tenant: 'bank' })
    await site.run('ScanBackupTarget', NAS)

    const seen = [
      await site.call('GetBackup', { name: 'a' }, 'bank'),
      await site.run('RestoreBackup', { backup: 'a' }, 'bank'),
    ]

    expect(inspect(seen, { depth: null })).not.toContain('shop')
    expect(site.state.virtualMachines.sortedIds()).toEqual(['bank/web'])
  })

  it('are taken from the tenant that an earlier release gave them to', async () => {
    await using site = await connectSiteB()
    await site.call('AssignBackup', { name: 'a', tenant: 'shop' })

    const records = [...(await site.records())]
    await site.restart(
      new Map(records.map(([key, text]) => [key, text.replace('hasCheckedOwner', 'x')])),
    )
    await site.connect()
    await site.run('ScanBackupTarget', NAS)
    expect(await site.call('ListBackups', {}, 'shop')).toMatchObject({ backups: [] })
    expect(await site.call('ListBackups', {})).toMatchObject({ backups: [{ meta: { name: 'a' } }] })
  })

  it('differ from those without a recorded UID whose source the tenant still has', async () => {
    forgetTenantUids()
    await cluster.run('DeleteBackupTarget', NAS)
    await cluster.call('CreateBackupTarget', NAS)
    await cluster.run('SetBackupTargetSecrets', { name: 'nas', ...SECRETS })
    expect(cluster.state.table('dataBackup').sortedIds()).toEqual(['shop/a'])
  })

  it("differ from a tenant's own, which cannot be assigned", async () => {
    await expect(cluster.call('AssignBackup', { name: 'shop/a', tenant: 'bank' })).rejects.toThrow(
      'belongs to the owner of its source',
    )
  })
})

describe('an empty cluster', () => {
  it("lists the backups, and restores a tenant's VM with its identity and networks", async () => {
    await cluster.run('CreateBackup', { name: 'b', virtualMachine: 'web' }, 'shop')
    expect(
      [...cluster.state.snapshots.values()].map(({ status }) => status.replicas.length),
    ).toEqual([1, 1, 1])

    await using fresh = await startBackupCluster(cluster.store, 2)
    await assignToShop(fresh, 'a', 'b')
    expect(fresh.state.table('dataBackup').sortedIds()).toEqual(['shop/a', 'shop/b'])
    expect(fresh.status('shop/b')!.disks.map(({ layers }) => layers)).toEqual([2, 2, 2])
    await fresh.call('CreateNetwork', PUBLIC)
    await fresh.run('RestoreBackup', { backup: 'shop/b', start: true })
    await fresh.wait(11)

    const essentials = ({ state }: BackupCluster): object => {
      const { meta, spec, status } = state.virtualMachines.get('shop/web')!
      const { ipAddresses, macAddress } = status.interfaces[0]!
      return {
        vm: [meta.uid, meta.labels, spec, status.phase, ipAddresses, macAddress],
        tenant: state.table('tenant').has('shop'),
        network: state.table('network').get('shop/lan')?.spec,
        floating: state.table('router').get('shop/edge')?.status.floatingAddresses,
        groups: state.table('securityGroup').sortedIds(),
        balancer: state.table('loadBalancer').get('shop/front')?.status.address,
      }
    }

    expect(essentials(fresh)).toEqual(essentials(cluster))
    await fresh.run('ScanBackupTarget', { name: 'nas', takeOver: true })
    await fresh.run('CreateBackup', { name: 'c', virtualMachine: 'web' }, 'shop')
    expect([fresh.status('shop/c')?.phase, fresh.problems]).toEqual(['Ready', []])
  })

  it('says what it cannot restore, and skips an invalid manifest', async () => {
    const [found] = cluster.store.manifests.values()
    const manifest = { ...found!.manifest, uid: '0', record: { tenant: 7 } }
    cluster.store.manifests.set('0', { ...found!, manifest })

    await using fresh = await startBackupCluster(cluster.store, 2)
    expect(fresh.state.table('dataBackupTarget').get('nas')?.status.message).toContain('not all')
    await assignToShop(fresh, 'a')
    expect(await fresh.call('RestoreBackup', { backup: 'shop/a', dryRun: true })).toMatchObject({
      virtualMachine: { meta: { tenant: 'shop' } },
      notes: expect.arrayContaining([expect.stringContaining('network "out" does not exist')]),
    })
    expect(fresh.state.virtualMachines.size).toBe(0)
  })
})

it('a VM cannot start while it is being restored, and is deleted if the restore of a disk fails', async () => {
  const volumes = cluster.state.volumes.sortedIds()
  cluster.store.faults.set('Restore', 'Hang')
  await cluster.run('RestoreBackup', { backup: 'a', name: 'copy', replicas: 1 })

  const start = { name: 'copy', runPolicy: 'RUN_POLICY_ALWAYS' }
  await expect(cluster.call('UpdateVirtualMachine', start)).rejects.toThrow('is being restored')
  cluster.store.faults.set('Restore', 'Unreachable')
  await cluster.wait(4)
  expect(cluster.state.virtualMachines.has('shop/copy')).toBe(false)
  expect(cluster.state.volumes.sortedIds()).toEqual(volumes)
})

it('backs up and restores a VM with the most disks allowed', async () => {
  const disks = Array.from({ length: 16 }, (_, index) => ({
    name: `d${index}`,
    volume: `v${index}`,
  }))

  for (const { volume } of disks) await cluster.submit('CreateVolume', { name: volume, spec: SIZE })
  await cluster.run('CreateVirtualMachine', vm('big', { disks }))
  await cluster.run('CreateBackup', { name: 'big', virtualMachine: 'big' })
  await cluster.run('RestoreBackup', { backup: 'big', name: 'copy', replicas: 3 })
  expect(cluster.status('big')?.restoredAt).toBeDefined()
})

it('refuses to back up a running VM with several disks while one of the disks is degraded', async () => {
  const { attachments, replicas } = cluster.state.volumes.get('shop/web-root')!.status
  const peer = replicas.find(
    ({ node, role }) => role === 'Diskful' && node !== attachments![0]!.node,
  )

  cluster.agents.find(({ node }) => node === peer!.node)!.disconnect()
  await cluster.wait(20)
  await expect(cluster.call('CreateBackup', { name: 'b', virtualMachine: 'web' })).rejects.toThrow(
    'is degraded',
  )
})

it("the base snapshots of incremental backups do not keep a deleted VM's volumes from being deleted", async () => {
  await cluster.run('DeleteVirtualMachine', { name: 'web' }, 'shop')
  await cluster.wait(12)
  expect(cluster.state.volumes.idsWithPrefix('shop/')).toEqual(['shop/tools'])
  await cluster.run('RestoreBackup', { backup: 'a', disk: 'log' }, 'shop')
  expect(cluster.state.volumes.get('shop/web-log')?.status.phase).toBe('Ready')
})

describe('a tenant', () => {
  it("can neither see nor use another tenant's backups", async () => {
    expect(await cluster.call('ListBackups', {}, 'bank')).toMatchObject({ backups: [] })

    for (const name of ['a', 'shop/a']) {
      for (const method of ['GetBackup', 'VerifyBackup', 'DeleteBackup', 'RestoreBackup']) {
        await expect(cluster.call(method, { name, backup: name }, 'bank')).rejects.toMatchObject({
          code: 'NOT_FOUND',
        })
      }
    }

    for (const source of [{ virtualMachine: 'shop/web' }, { volume: 'shop/tools' }]) {
      await expect(
        cluster.call('CreateBackup', { name: 'b', ...source }, 'bank'),
      ).rejects.toMatchObject({ code: 'NOT_FOUND' })
    }

    await expect(
      cluster.call('RestoreBackup', { backup: 'a', name: 'bank/web' }, 'shop'),
    ).rejects.toThrow('owner of its backup')
    expect(await cluster.call('GetBackupTarget', NAS, 'shop')).toMatchObject({
      backupTarget: { spec: { location: '' } },
    })
  })

  it('cannot be deleted while it has backups, because a new tenant of the same name would inherit them', async () => {
    await cluster.call('CreateVolume', { name: 'db', spec: SIZE }, 'bank')
    await cluster.run('CreateBackup', { name: 'b', volume: 'db' }, 'bank')
    await cluster.run('DeleteVolume', { name: 'db' }, 'bank')
    await expect(cluster.call('DeleteTenant', { name: 'bank' })).rejects.toThrow('owns backup/')
  })

  it("restores a copy with new addresses, within its quota and without an administrator's settings", async () => {
    await cluster.run('RestoreBackup', { backup: 'a', name: 'copy' }, 'shop')
    const [copy, web] = ['shop/copy', 'shop/web'].map(
      (id) => cluster.state.virtualMachines.get(id)!,
    )

    expect(copy).toMatchObject({
      spec: { rules: { tolerations: [] } },
      status: { phase: 'Stopped' },
    })
    expect(copy!.status.interfaces[0]!.macAddress).not.toBe(web!.status.interfaces[0]!.macAddress)

    const expectedResourceVersion = cluster.state.table('tenant').get('shop')!.meta.resourceVersion
    await cluster.call('UpdateTenant', {
      name: 'shop',
      spec: { quota: { storageBytes: 1 } },
      expectedResourceVersion,
    })
    await expect(
      cluster.call('RestoreBackup', { backup: 'a', name: 'more' }, 'shop'),
    ).rejects.toMatchObject({ reason: 'over-quota' })
  })
})

describe('a backup target', () => {
  const wrongKey = { name: 'nas', recoveryKey: 'cd'.repeat(32) }

  it('never reveals its secrets in API lists, and refuses a change of its recovery key or location', async () => {
    for (const method of ['ListBackupTargets', 'ListBackups', 'ListEvents', 'ListOperations']) {
      const text = inspect(await cluster.call(method, {}), { depth: null, maxArrayLength: null })
      for (const secret of Object.values(SECRETS)) expect(text).not.toContain(secret)
    }

    await expect(cluster.call('SetBackupTargetSecrets', wrongKey)).rejects.toThrow(
      'another recovery key',
    )
    await expect(
      cluster.call('UpdateBackupTarget', { ...NAS, spec: { location: '/x' } }),
    ).rejects.toThrow('cannot change')
    await expect(cluster.call('CreateBackupTarget', { ...NAS, name: 'twin' })).rejects.toThrow(
      'already',
    )

    const spec = { location: 'https://ada:word@s3.example.com/bucket' }
    await expect(cluster.call('CreateBackupTarget', { name: 's3', spec })).rejects.toThrow(
      'without credentials',
    )
  })

  it('keeps its data when deleted, and opens again only with the right key', async () => {
    await cluster.run('DeleteBackupTarget', NAS)
    expect(
      [...(await cluster.records()).keys()].filter((key) => /^(dataBackup|snapshot)/.test(key)),
    ).toEqual([])
    await cluster.call('CreateBackupTarget', { ...NAS, spec: { ...NAS.spec, readOnly: true } })
    await cluster.run('SetBackupTargetSecrets', wrongKey)
    expect(cluster.state.table('dataBackupTarget').get('nas')?.status.phase).toBe('Failed')
    await cluster.run('SetBackupTargetSecrets', { name: 'nas', ...SECRETS })
    expect(cluster.status('shop/a')?.phase).toBe('Ready')
    await expect(cluster.call('DeleteBackup', { name: 'a' })).rejects.toThrow('read-only')
    await expect(cluster.backUp('b', { target: 'nas', volume: 'tools' })).rejects.toThrow(
      'read-only',
    )
  })
})
