/** A held VM counts as stopped for its disks, and as running for its reservation. */
import { describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import type { VmRecord } from '../../state/index.ts'
import {
  type ModelCluster,
  prepareCluster,
  SCENARIOS,
  type ScenarioStep,
} from '../../testing/operations/index.ts'
import { vmRunState } from '../index.ts'

const WEB = { name: 'web', setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }

interface Hold {
  readonly kind: string
  begin(cluster: ModelCluster): void
  end(cluster: ModelCluster): void
}

const HOLDS: readonly Hold[] = [
  {
    kind: 'Suspension',
    begin: ({ run }) => run('SuspendTenant', '', { name: 'shop', reason: '', stopVms: true }),
    end: ({ run }) => run('ResumeTenant', '', { name: 'shop' }),
  },
  {
    kind: 'Shutdown',
    begin: ({ run }) => run('ShutDownCluster', '', { force: false }),
    end: ({ run }) => run('StartCluster', '', { connectedNodes: [...'abcdef'], withoutNodes: [] }),
  },
]

/** The VM of a tenant on node a, with the disks x and y. */
function prepare(replicas: number, ...more: ScenarioStep[]): Promise<ModelCluster> {
  const others = [...'bcdef'].slice(replicas - 1)
  const setUp = [
    'tenant make',
    'tenant create shop',
    'volume delete v',
    ...others.map((node) => `node cordon ${node}`),
    ...[...'xy'].map((name) => `volume create ${name} --tenant shop --replicas ${replicas}`),
    ...others.map((node) => `node uncordon ${node}`),
    'vm create web --tenant shop --volumes x,y --nodes a',
    'vm update web --nodes a,b,c',
  ]

  return prepareCluster({ prepare: [({ script }) => script(...setUp), ...more] })
}

const vmOf = ({ state }: ModelCluster): VmRecord => state.virtualMachines.get('web')!
const failures = ({ state }: ModelCluster): string[] =>
  [...state.operations.values()].flatMap(({ message, phase }) =>
    phase === 'Succeeded' ? [] : message,
  )

/** Settles, and checks at each step that the VM is not sent to a node during an offline copy. */
function settleOffline(cluster: ModelCluster): void {
  for (const _ of cluster.steps()) {
    const isCopying = [...cluster.state.volumes.values()].some(
      ({ status }) => status.move?.offline || status.migration?.stage === 'Copying',
    )
    if (isCopying) expect(vmOf(cluster).status.engine).toBeUndefined()
  }
}

describe.each(HOLDS)(
  'a VM that is kept stopped by a tenant suspension or cluster shutdown ($kind)',
  ({ begin, end, kind }) => {
    it('has the condition Held and refuses to start, but can be snapshotted and rolled back', async () => {
      const cluster = await prepare(1, begin)
      const { message } = vmRunState(cluster.state, vmOf(cluster)).hold!
      expect(vmOf(cluster).status.conditions.find(({ type }) => type === 'Held')?.reason).toBe(kind)
      expect(
        cluster.attempt('UpdateVirtualMachine', { ...WEB, runPolicy: 'Always' })?.message,
      ).toContain(message)
      expect(
        cluster.attempt('PowerVirtualMachine', { name: 'web', action: 'Restart' })?.message,
      ).toContain(message)

      cluster.run('CreateVmSnapshot', '', { name: 'final', labels: {}, virtualMachine: 'web' })
      cluster.settle()
      cluster.run('RollbackVirtualMachine', '', {
        name: 'web',
        snapshot: 'final',
        restart: false,
        requestId: '',
      })
      cluster.settle()
      expect([failures(cluster), vmOf(cluster).status.phase]).toEqual([[], 'Stopped'])

      end(cluster)
      cluster.settle()
      expect(vmOf(cluster).status.phase).toBe('Running')
      expect(vmOf(cluster).status.conditions.map(({ type }) => type)).not.toContain('Held')
    })

    it('can be backed up from a pool that takes snapshots as full copies', async () => {
      const cluster = await prepare(1, begin, ...SCENARIOS.BackupCreate[0].prepare!)
      const { run, settle, state } = cluster
      const pool = state.pools.get('a/p')!
      const value = { ...pool, status: { ...pool.status, reflink: false } }
      state.apply([{ kind: 'pool', id: 'a/p', value }], state.revision + 1)

      const { name } = run('CreateBackup', '', {
        name: 'final',
        labels: {},
        target: 't',
        volume: '',
        virtualMachine: 'web',
        full: false,
      })

      settle()
      expect(state.table('dataBackup').get(name)?.status.phase).toBe('Ready')
    })

    it('is moved off a node that enters maintenance mode', async () => {
      const cluster = await prepare(3, begin)
      cluster.run('DrainNode', '', { node: 'a', concurrency: 0, maintenanceSeconds: 0 })
      cluster.settle()

      expect(failures(cluster)).toEqual([])
      expect(vmOf(cluster).status.node).not.toBe('a')
    })

    it('is moved with its local disks by a node drain, and does not start until the disks are copied', async () => {
      const cluster = await prepare(1, begin)
      const { drain, operation = '' } = cluster.run('DrainNode', '', { node: 'a', concurrency: 1 })
      expect(drain?.blockers).toEqual([])

      cluster.run('AdvanceRebalance', '', { operation })
      end(cluster)
      settleOffline(cluster)

      expect(failures(cluster)).toEqual([])
      expect(vmOf(cluster).status).toMatchObject({
        phase: 'Running',
        node: drain!.moves[0]!.toNode,
      })
    })

    it('is assigned back to the cordoned node that has its disks if the move of a disk is cancelled', async () => {
      const cluster = await prepare(1, begin, 'node cordon a')
      await cluster.script('volume move x --from a --to b')
      expect(vmOf(cluster).status.node).toBe('b')

      cluster.run('CancelOperation', '', { name: cluster.state.runningOperations()[0]!.meta.name })
      end(cluster)
      cluster.settle()
      expect(vmOf(cluster).status).toMatchObject({ phase: 'Running', node: 'a' })
    })

    it('stays stopped after a cancelled disk move if its placement rules now exclude the node that has its disks', async () => {
      const cluster = await prepare(1, begin)
      await cluster.script(
        'volume move x --from a --to b',
        'vm update web --nodes b',
        'operation cancel volume/x',
      )
      end(cluster)
      cluster.settle()

      expect(vmRunState(cluster.state, vmOf(cluster)).hold?.kind).toBe('DisksElsewhere')
    })

    it('can have a disk migrated offline to another pool, and starts only after the copy', async () => {
      const cluster = await prepare(1, begin, 'pool a q LVM_THIN 100GiB')
      cluster.run('MigrateVolume', '', { volume: 'x', pool: 'q' })
      end(cluster)
      settleOffline(cluster)

      expect([failures(cluster), vmOf(cluster).status.phase]).toEqual([[], 'Running'])
    })

    it('gets at most two minutes to shut down, even if its tenant chose a longer grace period', async () => {
      const cluster = await prepare(1)
      cluster.run('PowerVirtualMachine', '', {
        name: 'web',
        action: 'Restart',
        graceSeconds: 86_400,
      })
      begin(cluster)

      expect(deriveDesiredState(cluster.state, 'a').items).toMatchObject([
        { intent: 'Absent', spec: { maxStopSeconds: 120 } },
      ])
    })
  },
)
