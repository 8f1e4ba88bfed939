/** With remote access, a node that runs a VM without a replica can still get one. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { REMOTE_CLASS, vm } from './examples.ts'

it.each(['DrainNode', 'AddReplica'])('%s gives a diskless client a replica', async (method) => {
  await using cluster = await startCluster()
  const { call, state, wait } = cluster
  const roleOn = (node: string): string | undefined =>
    state.volumes.get('data')!.status.replicas.find((one) => one.node === node)?.role

  await call('CreateStorageClass', REMOTE_CLASS)
  await call('CreateVolume', {
    name: 'data',
    spec: { sizeBytes: 2 ** 20, replicas: 3, storageClass: 'remote' },
  })

  const client = state.nodes.sortedIds().find((node) => !roleOn(node))!
  const holder = state.nodes.sortedIds().find(roleOn)!
  const disks = [{ name: 'root', volume: 'data' }]
  await call('CreateVirtualMachine', vm('web', { disks, rules: { nodes: [client] } }))
  await wait(15)
  expect(roleOn(client)).toBe('Diskless')

  await call(method, method === 'DrainNode' ? { name: holder } : { volume: 'data', node: client })
  await wait(10)
  expect([roleOn(client), state.runningOperations()]).toEqual(['Diskful', []])
})
