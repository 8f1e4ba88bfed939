import { Node, ReplicaRole, VirtualMachine, Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { Cluster } from '../../cluster/index.ts'
import { isFenced } from './lost.ts'

const LOST = Node.fromPartial({ meta: { name: 'n1' }, status: {} })
const role = ReplicaRole.REPLICA_ROLE_DISKFUL
const replicas = ['n1', 'n2', 'n3'].map((node) => ({ node, role }))

// Each VM last ran on n1, and has a volume of its own name.
it.each([
  ['no VM has failed over', { web: 'n1' }, '', false, false],
  ['its VM has failed over to the third replica', { web: 'n3' }, '', false, true],
  ['a pinned VM stays behind', { web: 'n3', db: 'n1' }, '', false, true],
  ['only the pinned VM is left', { db: 'n1' }, '', true, true],
  ['another VM may still write', { web: 'n3', db: 'n1' }, 'db', false, false],
  ['a remaining VM may write again', { db: 'n1' }, 'db', true, false],
])(
  'a lost node counts as fenced only after a VM failover, and only while no VM on it can write (case: %s)',
  async (_, placed, writable, wasFenced, expected) => {
    const vms = Object.entries(placed).map(([volume, node]) => {
      const status = { node, engine: { node: 'n1' }, disks: [{ volume }] }
      return [volume, VirtualMachine.fromPartial({ spec: {}, status })] as const
    })

    const volumes = {
      attachVolume: () => Promise.reject(new Error('is attached read-write to a VM')),
      async detachVolume({ dryRun, volume }: { dryRun: boolean; volume: string }): Promise<void> {
        if (!dryRun || volume === writable) throw new Error('may still write')
      },
    }

    const cluster = { api: { volumes }, virtualMachines: { all: () => new Map(vms) } }
    const used = vms.map(([name]) => Volume.fromPartial({ meta: { name }, status: { replicas } }))
    expect(await isFenced(cluster as unknown as Cluster, LOST, used, wasFenced)).toBe(expected)
  },
)
