/**
 * Defines the test scenarios that start each type of long-running operation. The compiler demands
 * one for a new type.
 */
import { EVICTS_LABEL, type OperationKind } from '@keelson/shared/model'
import { RECORD_SCHEMAS } from '../../state/index.ts'
import { createWorld } from '../world.ts'
import { loadCluster, type ModelCluster, saveCluster } from './cluster.ts'
import { importRequest } from './imports.ts'

/** A golden script command, or code. */
export type ScenarioStep = string | ((cluster: ModelCluster) => unknown)

/** The nodes of the volume `v`. The nodes d, e and f start empty. */
export type Layout =
  /** Data on a and b. */
  | 'two replicas'
  /** The same without d, e and f. */
  | 'three nodes'
  | 'three replicas'
  /** Data on a and b. */
  | 'DRBD 8.4'
  | 'unreplicated'

/** One way to run an operation. */
export interface Scenario {
  readonly layout?: Layout
  readonly variant?: string
  /** The cluster settles after each. */
  readonly prepare?: readonly ScenarioStep[]
  readonly start: readonly ScenarioStep[]
}

const CAPABILITIES =
  'file,drbd,kvm,image,machine,machine-watchdog,machine-move,' +
  'backupJob,backupBrowse,volumeCopy,volumeExport,volumeImport'

const SNAPSHOT = 'snapshot create s --volume v'
const ATTACH = 'volume attach v --node a'
const MOVE = 'volume move v --from a --to d'
const VM: readonly ScenarioStep[] = [
  'vm create web --volumes v --nodes a',
  'vm update web --nodes a,b,c,d,e',
]

function createTarget({ run }: ModelCluster): void {
  const spec = {
    location: '/backups',
    region: '',
    bandwidthBytesPerSecond: 0,
    maxJobsPerNode: 1,
    readOnly: false,
  }

  run('CreateBackupTarget', 't', { name: 't', labels: {}, spec })
  run('SetBackupTargetSecrets', 't', {
    name: 't',
    recoveryKey: '0'.repeat(64),
    accessKeyId: '',
    secretAccessKey: '',
  })
}

function createBackup({ run, state }: ModelCluster): void {
  run('CreateBackup', 'b', {
    name: state.table('dataBackup').has('b') ? 'second' : 'b',
    labels: {},
    target: 't',
    volume: 'v',
    virtualMachine: '',
    full: false,
  })
}

function restoreBackup({ run }: ModelCluster): void {
  run('RestoreBackup', 'b', {
    backup: 'b',
    name: 'restored',
    disk: '',
    storageClass: '',
    pool: '',
    replicas: 0,
    start: false,
    labels: {},
  })
}

function backUpVm({ run }: ModelCluster): void {
  const source = { volume: '', virtualMachine: 'web' }
  run('CreateBackup', 'b', { ...source, name: 'b', labels: {}, target: 't', full: false })
}

function rollBackToBackup({ run }: ModelCluster): void {
  const source = { snapshot: '', backup: 'b' }
  run('RollbackVirtualMachine', 'web', { ...source, name: 'web', restart: true, requestId: '' })
}

function createImage({ run }: ModelCluster): void {
  const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), sha512: '' }
  run('CreateImage', 'os', { name: 'os', labels: {}, spec })
}

const FROM_IMAGE = { name: 'web', image: 'os', sshKeys: [] }

function reinstallVm({ run }: ModelCluster): void {
  run('ReinstallVirtualMachine', 'web', { ...FROM_IMAGE, keepVolume: false, requestId: '' })
}

function rescueVm({ run }: ModelCluster): void {
  run('RescueVirtualMachine', 'web', FROM_IMAGE)
}

function cloneVm(nodes: readonly string[]): ScenarioStep {
  return ({ run }) =>
    run('CloneVirtualMachine', 'twin', {
      virtualMachine: 'web',
      snapshot: '',
      name: 'twin',
      labels: {},
      start: false,
      nodes,
    })
}

function importVm({ run, stamp }: ModelCluster): void {
  run('ImportVirtualMachine', 'imported', importRequest(stamp('imported-root').uid))
}

function migrateTo(...nodes: string[]): Exclude<ScenarioStep, string> {
  return ({ run }) =>
    run('MigrateVolume', 'v', { volume: 'v', nodes, replicas: nodes.length, leaveSnapshots: true })
}

function applyPlan({ decide, run, stamp }: ModelCluster): void {
  const { drain } = decide({
    type: 'DrainNode',
    stamp: stamp('plan'),
    node: 'a',
    concurrency: 0,
    dryRun: true,
  }).outcome

  const { copiedBytes, moves } = drain!
  run('ApplyRebalance', 'plan', {
    plan: {
      id: 'plan',
      objective: 'Spread',
      moves,
      copiedBytes,
      imbalanceBefore: 0,
      imbalanceAfter: 0,
      resourceVersion: 0,
      summary: '',
    },
    limits: {
      movesPerNode: 0,
      movesPerDomain: 0,
      failureDomain: '',
      bandwidthBytesPerSecond: 0,
      windows: [],
    },
  })
}

function deleteTenant({ run }: ModelCluster): void {
  run('DeleteTenantTree', 'shop', { name: 'shop', deleteBackups: false, force: false })
}

function inLayouts(layouts: readonly Layout[], scenario: Scenario): [Scenario, ...Scenario[]] {
  return [scenario, ...layouts.map((layout) => ({ ...scenario, layout }))]
}

/** The scenarios of each kind. The default layout is two replicas. */
export const SCENARIOS: Readonly<Record<OperationKind, readonly [Scenario, ...Scenario[]]>> = {
  SnapshotCreate: [
    ...inLayouts(['unreplicated'], { start: ['snapshot create new --volume v'] }),
    { variant: 'attached', prepare: [ATTACH], start: [SNAPSHOT] },
  ],
  SnapshotRestore: [{ prepare: [SNAPSHOT], start: ['snapshot restore s --volume copy'] }],
  VolumeResize: inLayouts(['three nodes'], { start: ['volume resize v --size 2GiB'] }),
  VolumeClone: [{ start: ['volume clone v --to clone'] }],
  ReplicaAdd: [
    ...inLayouts(['three replicas'], { start: ['replica add v --node e'] }),
    { layout: 'three nodes', start: ['replica add v --node c'] },
  ],
  VolumeVerify: [{ start: ['volume verify v'] }],
  VolumeMove: [
    ...inLayouts(['three replicas', 'DRBD 8.4', 'unreplicated'], { start: [MOVE] }),
    { variant: 'attached', prepare: [ATTACH], start: [MOVE] },
    { layout: 'three nodes', start: ['volume move v --from a --to c'] },
    {
      variant: 'last copy of a snapshot',
      prepare: [SNAPSHOT, 'volume move v --from b --to e'],
      start: [MOVE],
    },
  ],
  VolumeMigration: [
    // A running VM keeps its replica on a. Otherwise a is left, which a drain may have closed.
    {
      start: [
        (cluster) => migrateTo(cluster.state.virtualMachines.size > 0 ? 'a' : 'b', 'd')(cluster),
      ],
    },

    { variant: 'staged', start: [migrateTo('c', 'd')] },
    { variant: 'live', prepare: VM, start: [migrateTo('a', 'd')] },
    { layout: 'unreplicated', prepare: VM, start: [migrateTo('a', 'b', 'c')] },
  ],
  VolumeRollback: inLayouts(['three nodes', 'three replicas', 'unreplicated'], {
    prepare: [SNAPSHOT],
    start: ['snapshot rollback s'],
  }),
  Rebalance: [
    { start: [applyPlan] },
    {
      variant: 'paused',
      start: [applyPlan, 'rebalance', ({ run }) => run('PauseRebalance', '', { operation: '' })],
    },
  ],
  NodeDrain: [
    { start: ['node drain a'] },
    { variant: 'with a VM', prepare: VM, start: ['node drain a'] },
    {
      variant: 'with pods',
      prepare: [`node label a ${EVICTS_LABEL}=true`],
      start: ['node drain a'],
    },
  ],
  PoolDrain: [
    { start: [({ run }) => run('DrainPool', 'p', { node: 'a', pool: 'p', concurrency: 0 })] },
  ],
  VirtualMachineMove: [
    { prepare: VM, start: ['vm move web --to b'] },
    { variant: 'with a replica', prepare: VM, start: ['vm move web --to d'] },
    {
      layout: 'unreplicated',
      prepare: VM,
      start: [
        ({ run }) =>
          run('MoveVirtualMachine', 'web', {
            name: 'web',
            toNode: 'b',
            withLocalDisks: true,
            leaveSnapshots: true,
          }),
      ],
    },
  ],
  BackupCreate: [{ prepare: [createTarget], start: [createBackup] }],
  BackupVerify: [
    {
      prepare: [createTarget, createBackup],
      start: [({ run }) => run('VerifyBackup', 'b', { name: 'b' })],
    },
  ],
  BackupBrowse: [
    {
      prepare: [createTarget, createBackup],
      start: [({ run }) => run('BrowseBackup', 'b', { name: 'b' })],
    },
  ],
  BackupRestore: [{ prepare: [createTarget, createBackup], start: [restoreBackup] }],
  VirtualMachineRollback: [
    {
      prepare: [
        ...VM,
        ({ run }) =>
          run('CreateVmSnapshot', 'old', { name: 'old', labels: {}, virtualMachine: 'web' }),
      ],
      start: [
        ({ run }) =>
          run('RollbackVirtualMachine', 'web', {
            name: 'web',
            snapshot: 'old',
            restart: true,
            requestId: '',
          }),
      ],
    },
    { variant: 'to a backup', prepare: [...VM, createTarget, backUpVm], start: [rollBackToBackup] },
  ],
  VirtualMachineClone: [
    { prepare: VM, start: [cloneVm([])] },
    { variant: 'on another node', prepare: VM, start: [cloneVm(['d'])] },
  ],
  VirtualMachineImport: [{ start: [importVm] }],
  VirtualMachineReinstall: [{ prepare: [...VM, createImage], start: [reinstallVm] }],
  VirtualMachineRescue: [
    { prepare: [...VM, createImage], start: [rescueVm] },
    {
      variant: 'leaving',
      prepare: [...VM, createImage, rescueVm],
      start: [({ run }) => run('UnrescueVirtualMachine', 'web', { name: 'web' })],
    },
  ],
  VolumeExport: [{ start: [({ run }) => run('ExportVolume', 'v', { name: 'v' })] }],
  TenantDelete: [
    { prepare: ['tenant make', 'tenant create shop'], start: [deleteTenant] },
    {
      variant: 'with a volume',
      prepare: [
        'tenant make',
        'tenant create shop',
        'volume create own --tenant shop --replicas 2',
      ],
      start: [deleteTenant],
    },
  ],
  DiskWipe: [
    {
      prepare: ['disks a sdb=FOREIGN:ext4'],
      start: [
        ({ run }) =>
          run('StartDiskTask', 'sdb', { node: 'a', disk: 'sdb', task: 'Wipe', periodMs: 120_000 }),
      ],
    },
  ],
}

/** Runs steps without letting agents or controllers act in between. */
export async function runSteps(
  cluster: ModelCluster,
  steps: readonly ScenarioStep[],
): Promise<void> {
  for (const step of steps) await (typeof step === 'string' ? cluster.script(step) : step(cluster))
}

/** A settled cluster in which the scenario can start. */
export async function prepareCluster({
  layout = 'two replicas',
  prepare = [],
}: Omit<Scenario, 'start'>): Promise<ModelCluster> {
  const cluster = loadCluster(saveCluster(createWorld()))
  cluster.run('SetRecordForms', '', { forms: { oldest: 1, written: RECORD_SCHEMAS.newest } })

  const join = (node: string): string[] => [
    `node ${node} --transfers --capabilities ${CAPABILITIES}`,
    `drbd ${node} ${layout === 'DRBD 8.4' ? 8 : 9}`,
  ]

  const spare = layout === 'three nodes' ? '' : 'def'
  const pools = [...'abc', ...spare].map((node) => `pool ${node} p LVM_THIN 100GiB`)
  const replicas = layout === 'unreplicated' ? 1 : layout === 'three replicas' ? 3 : 2
  await cluster.script(
    ...[...'abc'].flatMap(join),
    ...pools.slice(0, replicas),
    `volume create v --replicas ${replicas}`,
    ...[...spare].flatMap(join),
    ...pools.slice(replicas),
  )
  cluster.settle()

  for (const step of prepare) {
    await runSteps(cluster, [step])
    cluster.settle()
  }

  return cluster
}

/** Steps that give the volume "v" a class with remote access, without moving it. */
export const REMOTE_ACCESS = [
  'class create remote --replicas 2 --access Remote',
  ({ run, state }: ModelCluster) => {
    const { replicas } = state.volumes.get('v')!.spec
    run('MigrateVolume', 'v', { volume: 'v', storageClass: 'remote', replicas })
  },
] as const
