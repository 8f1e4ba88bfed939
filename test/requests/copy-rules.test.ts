/** A copy starts in the pools of its source, which must not break a hard placement rule. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 1 }
const GROUP = { name: 'pair', relation: 'RULE_RELATION_APART' }

it("a cloned volume stays in its source's anti-affinity groups, except for a group that would make it unplaceable", async () => {
  await using cluster = await startCluster()
  const groups = [GROUP, { ...GROUP, name: 'loose', maxPerDomain: 2 }]
  await cluster.call('CreateVolume', { name: 'data', spec: { ...SIZE, rules: { groups } } })

  expect(await cluster.call('CloneVolume', { volume: 'data', name: 'copy' })).toMatchObject({
    warning: expect.stringContaining('does not join the anti-affinity group "pair"'),
  })
  expect(cluster.state.volumes.get('copy')!.spec.rules?.groups).toMatchObject([{ name: 'loose' }])
})

it("a cloned VM's disk moves to another node to satisfy anti-affinity; until then, a deletion with keepVolumes is refused", async () => {
  await using cluster = await startCluster({ capabilities: ['transfer'] })
  const disks = [{ name: 'root', newVolume: { spec: { ...SIZE, rules: { groups: [GROUP] } } } }]
  await cluster.call('CreateVirtualMachine', vm('web', { disks }))
  await cluster.submit('CloneVirtualMachine', { virtualMachine: 'web', name: 'twin' })

  const deletion = cluster.submit('DeleteVirtualMachine', { name: 'twin', keepVolumes: true })
  await expect(deletion).rejects.toThrow('still being cloned')

  await cluster.wait(10)

  const [source, copy] = ['web-root', 'twin-root'].map((name) => cluster.state.volumes.get(name)!)
  expect(copy!.spec.rules?.groups).toMatchObject([{ name: 'pair' }])
  expect(copy!.status.replicas[0]!.node).not.toBe(source!.status.replicas[0]!.node)
})

it.each([
  [{ isolationLevel: 'ISOLATION_LEVEL_STORAGE' }, 'tenant isolation'],
  [{ nodeSelector: 'owner=bank' }, 'may not use their nodes'],
])('refuses a copy for a tenant with %j', async (spec, message) => {
  await using cluster = await startCluster()
  const { call } = cluster
  await call('CreateTenant', { name: 'bank', spec: { quota: {}, ...spec } })
  await call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await call('CreateVolume', { name: 'data', spec: SIZE })
  await call('CreateSnapshot', { name: 'old', volume: 'data' })

  const clone = { volume: 'data', name: 'copy', tenant: 'bank' }
  await expect(call('CloneVolume', clone)).rejects.toThrow(message)

  const restore = { snapshot: 'old', volume: 'copy', tenant: 'bank' }
  await expect(call('RestoreSnapshot', restore)).rejects.toThrow(message)

  await call('CloneVolume', { ...clone, tenant: 'shop' })
})
