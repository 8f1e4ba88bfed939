/** A KubeVirt VM is stopped or deleted while its node is offline. The clock is simulated. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'
import { vm } from './examples.ts'

it.each([
  ['UpdateVirtualMachine', { runPolicy: 'RUN_POLICY_HALTED' }, 'Stopped'],
  ['DeleteVirtualMachine', {}, 'Deleting'],
])('after %s, the VM leaves a node that has lost quorum', async (method, fields, phase) => {
  await using cluster = await startCluster({ capabilities: ['kubevirt-watchdog'], nodeCount: 3 })
  const { agents, call, state } = cluster
  await call('UpdateSettings', { values: { 'replication.heal': 'off', 'vm.engine': 'kubevirt' } })

  const disk = { name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 3 } } }
  await call('CreateVirtualMachine', vm('web', { disks: [disk] }))
  await cluster.wait(15)

  const status = () => state.virtualMachines.get('web')!.status
  const home = status().node
  const report = { name: 'KubeVirt', phase: 'VIRTUAL_MACHINE_PHASE_RUNNING', node: home }
  await call('AttachVolume', { volume: 'web-root', node: home })
  await call('ReportVirtualMachine', { name: 'web', report })
  await cluster.wait(2)

  for (const agent of agents) {
    if (agent.node === home) agent.disconnect()
    else agent.setReplication([home], true)
  }

  await call(method, { name: 'web', ...fields })
  await cluster.wait(60)
  expect(status().node).toBe(home)

  // The Kubernetes layer takes this as its sign to evict the pod.
  await cluster.wait(15)
  expect(status()).toMatchObject({ phase, node: '', engine: { node: home } })
  expect(status().reserved).toBeUndefined()
})
