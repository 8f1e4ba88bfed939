import { expect, it } from 'vitest'
import { prepareCluster, REMOTE_ACCESS, type Scenario } from '../../../testing/operations/index.ts'
import { report } from '../../../testing/operations/replica-reports.ts'
import { vmsWithoutQuorum } from './failover-candidates.ts'

const FAILOVER = { name: 'web', toNode: '', isOutvoted: true }

/** Starts a VM, and has its node report that the replica there has failed. */
async function withFailedDisk({ prepare = [], ...layout }: Omit<Scenario, 'start'>) {
  const cluster = await prepareCluster({
    ...layout,
    prepare: [...prepare, 'vm create web --volumes v'],
  })

  const status = () => cluster.state.virtualMachines.get('web')!.status
  const home = status().node
  report(cluster, home, { disk: 'Diskless' })
  return { cluster, home, status }
}

it('live-migrates a VM off its failed disk, and restarts it elsewhere if that fails', async () => {
  const { cluster, home, status } = await withFailedDisk({ layout: 'three replicas' })
  expect(vmsWithoutQuorum(cluster.state)).toEqual(['web'])

  const { operation = '' } = cluster.run('MoveVirtualMachine', 'web', FAILOVER)
  expect([status().node, status().phase]).toEqual([home, 'Migrating'])

  cluster.run('CancelOperation', operation, { name: operation })
  cluster.run('MoveVirtualMachine', 'web', FAILOVER)
  expect(status().targetNode).toBe('')
  expect([...'abc'].filter((node) => node !== home)).toContain(status().node)
})

it('restarts the VM beside the other replica of a pair, which cannot have two primaries', async () => {
  const { cluster, home, status } = await withFailedDisk({})

  cluster.run('MoveVirtualMachine', 'web', FAILOVER)

  expect([status().node, status().targetNode]).toEqual([home === 'a' ? 'b' : 'a', ''])
})

it('leaves the VM on its node with remote access', async () => {
  const { cluster } = await withFailedDisk({ layout: 'three replicas', prepare: REMOTE_ACCESS })
  expect(vmsWithoutQuorum(cluster.state)).toEqual([])
})
