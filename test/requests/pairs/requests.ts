/** The requests that start each kind of operation. The compiler demands one for a new kind. */
import {
  isDiskful,
  isHidden,
  type OperationKind,
  type RebalancePlan,
  type Replica,
} from '@keelson/shared/model'
import { vm } from '../examples.ts'
import type { Request } from '../random-requests.ts'
import type { Run } from './run.ts'
import { SPARE_DISK, type Subject, VOLUME_BYTES } from './world.ts'

/** Draws a request about a subject, which may have been deleted meanwhile. */
export type DrawRequest = (run: Run, subject: Subject) => Request | Promise<Request | undefined>

/** By the kind that they start. */
export const OPERATION_REQUESTS: Readonly<Record<OperationKind, DrawRequest>> = {
  SnapshotCreate: ({ chance, newName }, { vm, volume }) =>
    chance(0.5)
      ? ['CreateSnapshot', { name: newName(), volume }]
      : ['CreateVmSnapshot', { name: newName(), virtualMachine: vm }],
  SnapshotRestore: (run, { volume }) => [
    'RestoreSnapshot',
    { snapshot: snapshotOf(run, volume), volume: run.newName() },
  ],
  VolumeResize: ({ pick }, { volume }) => [
    'ResizeVolume',
    { name: volume, sizeBytes: pick([2, 3, 5]) * VOLUME_BYTES },
  ],
  VolumeClone: (run, { tenant, volume }) => [
    'CloneVolume',
    { volume, name: run.newName(), tenant: run.pick([tenant, tenant, 'shop', 'bank']) },
  ],
  ReplicaAdd: (run, { volume }) => ['AddReplica', { volume, node: someNodes(run)[0] }],
  VolumeVerify: (_, { volume }) => ['VerifyVolume', { volume }],
  VolumeMove: (run, { volume }) => [
    'MoveReplica',
    { volume, fromNode: replicaOf(run, volume).node, toNode: someNodes(run)[0] },
  ],
  VolumeMigration: (run, { volume }) => [
    'MigrateVolume',
    {
      volume,
      ...run.pick<object>([
        { storageClass: 'gold' },
        { storageClass: 'gold', replicas: 1, nodes: someNodes(run) },
        { replicas: 1, nodes: [anyNode(run)] },
      ]),
      leaveSnapshots: true,
    },
  ],
  VolumeRollback: (run, { volume }) => ['RollbackSnapshot', { snapshot: snapshotOf(run, volume) }],
  VolumeExport: (_, { volume }) => ['ExportVolume', { name: volume }],

  /** The world is too empty to be unbalanced, so a new node label gives the plan its move. */
  async Rebalance(run, { tenant }) {
    // The search is slow if it finds nothing, so a run plans only twice.
    if (run.log.filter((line) => line.includes('retiring')).length === 2) return undefined

    const { node } = replicaOf(run, `${tenant}/files`)
    await run.send(['UpdateNode', { name: node, setLabels: { retiring: '' } }])

    const request = { maxMoves: 1 }
    const { plan } = (await run.cluster.submit('PlanRebalance', request)) as { plan: RebalancePlan }
    return ['ApplyRebalance', { planId: plan.id }]
  },
  NodeDrain: (run, { volume }) => [
    'DrainNode',
    { name: replicaOf(run, volume).node, keepReplicas: run.chance(0.3) },
  ],
  PoolDrain(run, { volume }) {
    const { node, pool } = replicaOf(run, volume)
    return ['DrainDisk', { node, disk: pool }]
  },
  DiskWipe: (run) => ['WipeDisk', { node: anyNode(run), disk: SPARE_DISK }],
  TenantDelete: ({ chance }, { tenant }) => [
    'DeleteTenant',
    { name: tenant, cascade: true, deleteBackups: chance(0.5) },
  ],

  BackupCreate: ({ chance, newName }, { vm, volume }) => [
    'CreateBackup',
    { name: newName(), ...(chance(0.5) ? { volume } : { virtualMachine: vm }) },
  ],
  BackupVerify: (_, subject) => ['VerifyBackup', { name: backupOf(subject) }],
  BackupBrowse: (_, subject) => ['BrowseBackup', { name: backupOf(subject) }],
  BackupRestore: ({ chance, newName, pick }, subject) => [
    'RestoreBackup',
    {
      backup: backupOf(subject),
      name: newName(),
      storageClass: pick(['', 'gold']),
      start: backupOf(subject) === subject.vm && chance(0.5),
    },
  ],

  VirtualMachineMove: (run, { vm }) => [
    'MoveVirtualMachine',
    {
      name: vm,
      toNode: someNodes(run)[0],
      ...(run.chance(0.7)
        ? { withLocalDisks: true, leaveSnapshots: true }
        : { allowRestart: true }),
    },
  ],
  VirtualMachineRollback({ cluster, pick }, { vm }) {
    const snapshots = [...cluster.state.table('vmSnapshot').values()]
    const snapshot = pick(snapshots.filter(({ spec }) => spec.virtualMachine === vm))?.meta.name
    return ['RollbackVirtualMachine', { name: vm, snapshot, restart: true }]
  },
  VirtualMachineClone: (run, { vm }) => [
    'CloneVirtualMachine',
    {
      virtualMachine: vm,
      name: run.newName(),
      start: run.chance(0.5),
      ...(run.chance(0.3) ? { storageClass: 'gold' } : { nodes: someNodes(run) }),
    },
  ],
  VirtualMachineImport({ newName, pick }, { tenant }) {
    const spec = { sizeBytes: VOLUME_BYTES, storageClass: pick(['standard', 'gold']) }
    const disks = [{ name: 'root', newVolume: { spec } }]
    const request = vm(newName(), { disks, runPolicy: 'RUN_POLICY_HALTED' })
    return ['ImportVirtualMachine', { ...request, tenant }]
  },
  VirtualMachineReinstall: ({ chance }, { vm }) => [
    'ReinstallVirtualMachine',
    { name: vm, image: 'os', keepVolume: chance(0.3) },
  ],
  VirtualMachineRescue: ({ cluster }, { vm }) =>
    cluster.state.virtualMachines.get(vm)?.status.rescue
      ? ['UnrescueVirtualMachine', { name: vm }]
      : ['RescueVirtualMachine', { name: vm, image: 'os' }],
}

/** Requests that start no operation, but take away what one may be using. */
export const OTHER_REQUESTS: Readonly<Record<string, DrawRequest>> = {
  Cancel: ({ cluster, pick }) => [
    'CancelOperation',
    { name: pick(cluster.state.runningOperations())?.meta.name },
  ],
  Delete: (run, { vm, volume }) =>
    run.pick<Request>([
      ['DeleteVirtualMachine', { name: vm, keepVolumes: run.chance(0.3) }],
      ['DeleteVolume', { name: volume }],
      ['DeleteSnapshot', { name: snapshotOf(run, volume) }],
    ]),
  RemoveReplica: (run, { volume }) => [
    'RemoveReplica',
    { volume, node: replicaOf(run, volume).node },
  ],
  Start: ({ pick }, { vm }) =>
    pick<Request>([
      ['PowerVirtualMachine', { name: vm, action: 'POWER_ACTION_RESTART' }],
      ['UpdateVirtualMachine', { name: vm, runPolicy: 'RUN_POLICY_ALWAYS' }],
    ]),
  Suspend: (_, { tenant }) => ['SuspendTenant', { name: tenant, stopVms: true }],
  Cordon: (run, { volume }) => [
    'UpdateNode',
    { name: replicaOf(run, volume).node, schedulable: false },
  ],
}

/** A random node. */
export function anyNode({ cluster, pick }: Run): string {
  return pick(cluster.agents).node
}

/** Either a node that may well break a rule, or none, so that the scheduler chooses. */
function someNodes(run: Run): readonly string[] {
  return run.chance(0.5) ? [anyNode(run)] : []
}

function replicaOf({ cluster, pick }: Run, volume: string): Pick<Replica, 'node' | 'pool'> {
  const replicas = cluster.state.volumes.get(volume)?.status.replicas ?? []
  return pick(replicas.filter(isDiskful)) ?? { node: 'missing', pool: 'missing' }
}

function snapshotOf({ cluster, pick }: Run, volume: string): string {
  const snapshots = [...cluster.state.snapshots.values()].filter(
    ({ meta, spec }) => spec.volume === volume && !isHidden(meta.name),
  )

  return pick(snapshots)?.meta.name ?? 'missing'
}

/** Backups have the names of their sources. */
function backupOf({ vm, volume }: Subject): string {
  return volume.startsWith(vm) ? vm : volume
}
