/** The grace period that a node is told for a stop or restart. */
import { presentSpecs } from '@keelson/shared/node-items'
import { expect, it } from 'vitest'
import { deriveDesiredState } from '../../coordinator/src/nodes/dispatch/index.ts'
import { startCluster } from './cluster.ts'
import { vm } from './examples.ts'

it('a grace period of zero shortens the VM stop that is in progress, but does not apply to later stops', async () => {
  await using cluster = await startCluster({ nodeCount: 1 })
  const { call, submit } = cluster
  const name = 'web'
  const stop = { name, runPolicy: 'RUN_POLICY_HALTED' }
  const start = { name, runPolicy: 'RUN_POLICY_ALWAYS' }
  const told = (): object | undefined =>
    presentSpecs('machine', deriveDesiredState(cluster.state, 'n0').items ?? [])
      .values()
      .next().value

  const reportStart = (startedAt: string): Promise<object> =>
    submit('ReportVirtualMachine', {
      name,
      report: { name: 'libvirt', phase: 'VIRTUAL_MACHINE_PHASE_RUNNING', node: 'n0', startedAt },
    })

  await call('CreateVirtualMachine', vm(name))
  await cluster.wait(2)
  await submit('UpdateVirtualMachine', stop)
  expect(told()).toMatchObject({ isRunning: false, stopSeconds: 120 })
  await submit('UpdateVirtualMachine', { ...stop, graceSeconds: 0 })
  expect(told()).toMatchObject({ isRunning: false, stopSeconds: 0 })
  await cluster.wait(2)
  await expect(submit('UpdateVirtualMachine', { ...start, graceSeconds: 0 })).rejects.toThrow(
    'only to a stop',
  )
  await call('UpdateVirtualMachine', start)
  await cluster.wait(2)
  expect(told()).toMatchObject({ isRunning: true, stopSeconds: 120 })

  const seenStarts = cluster.state.virtualMachines.get(name)!.status.starts ?? 0
  const reset = { name, action: 'POWER_ACTION_RESTART', graceSeconds: 0, seenStarts }
  await submit('PowerVirtualMachine', reset)
  expect(told()).toMatchObject({ starts: seenStarts + 1, stopSeconds: 0 })
  await reportStart('2030-01-01T00:00:00Z')
  await submit('PowerVirtualMachine', reset)
  expect(told()).toMatchObject({ starts: seenStarts + 1, stopSeconds: 120 })
})
