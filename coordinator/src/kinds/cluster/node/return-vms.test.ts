import { expect, it } from 'vitest'
import { prepareCluster } from '../../../testing/operations/index.ts'

it("after node maintenance, a VM is not migrated back to the node if the VM's local disk was moved away with it", async () => {
  const prepare = ['vm create web --volumes v']
  const { run, settle, state } = await prepareCluster({ layout: 'unreplicated', prepare })
  run('DrainNode', 'a', { node: 'a', concurrency: 0, maintenanceSeconds: 0 })
  settle()
  run('MoveVirtualMachine', 'web', { name: 'web', toNode: 'b', withLocalDisks: true })
  settle()

  run('RestoreNode', 'a', { node: 'a' })
  run('ReturnVms', 'a', { node: 'a' })
  settle()

  expect(state.virtualMachines.get('web')!.status.node).toBe('b')

  const event = [...state.table('event').values()].find(({ reason }) => reason === 'VmNotReturned')
  expect(event?.message).toContain('keelson vm migrate web --to a --with-local-disks')
})
