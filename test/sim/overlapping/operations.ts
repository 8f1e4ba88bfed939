/** The work from which each seed draws its own. Any command may be refused. */

import {
  createSnapshotCommand,
  decide,
  updateVirtualMachineCommand,
} from '@keelson/coordinator/kinds'
import { amountsToResources } from '@keelson/coordinator/state'
import { EXPENDABLE_LABEL, type OperationKind, type Volume } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { admitTenantSpec } from '../../../coordinator/src/kinds/cluster/tenant/admit.ts'
import { importRequest } from '../../../coordinator/src/testing/operations/imports.ts'
import { ACTOR, GIB } from '../admin.ts'
import { NO_LIMITS } from '../workload.ts'
import { anyNode, pause, pick, type Run } from './run.ts'

/** The objects that an action may work on. */
export interface Subject {
  /** A volume's name, and its record when it was chosen. It may be a VM's disk. */
  readonly volume: string
  readonly record: Volume
  readonly vm: string
  readonly node: string
}

type Action = (run: Run, subject: Subject) => Promise<unknown>

/** The time for a snapshot or backup to complete, and for a temporary state to last. */
const SHORT_MS = 8_000
const LONG_MS = 30_000
const labels = {}

/** Starts each kind of operation. The compiler demands an entry for a new kind. */
export const OPERATIONS: Readonly<Record<OperationKind, Action>> = {
  SnapshotCreate: takeSnapshot,
  async SnapshotRestore(run, subject) {
    const snapshot = await takeSnapshot(run, subject)
    const volume = run.newName('restored')
    await run.admin.send('RestoreSnapshot', { snapshot, volume, sizeBytes: 0, labels })
    await deleteLater(run, volume)
  },
  VolumeRollback: async (run, subject) =>
    run.admin.send('RollbackSnapshot', { snapshot: await takeSnapshot(run, subject) }),
  async VolumeClone(run, { volume }) {
    const [name, snapshotUid] = [run.newName('clone'), run.world.rng.uuid()]
    await run.admin.send('CloneVolume', { volume, name, snapshotUid, sizeBytes: 0, labels })
    await deleteLater(run, name)
  },
  VolumeResize: ({ admin }, { record, volume }) =>
    admin.send('ResizeVolume', { name: volume, sizeBytes: record.spec.sizeBytes + GIB }),
  VolumeVerify: ({ admin }, { volume }) => admin.send('VerifyVolume', { volume }),
  VolumeExport: ({ admin }, { volume }) => admin.send('ExportVolume', { name: volume }),
  ReplicaAdd: ({ admin }, { volume }) => admin.send('AddReplica', { volume, node: '', pool: '' }),
  VolumeMove({ admin, world: { rng } }, { node, record, volume }) {
    const fromNode = pick(rng, record.status.replicas).node
    return admin.send('MoveReplica', {
      volume,
      fromNode,
      toNode: pick(rng, ['', node]),
      toPool: '',
    })
  },
  VolumeMigration({ admin, world }, { node, volume }) {
    const replicas = pick(world.rng, [1, 2, 3])
    const nodes = replicas === 1 ? pick(world.rng, [[], [node]]) : []
    return admin.send('MigrateVolume', { volume, replicas, nodes, leaveSnapshots: true })
  },

  Rebalance: rebalance,
  NodeDrain: (run, { node }) => drain(run, node, {}),
  async PoolDrain(run, { node }) {
    await run.admin.send('DrainPool', { node, pool: 'local', concurrency: 0 })
    await pause(run, LONG_MS)
    await run.admin.send('RestorePool', { node, pool: 'local' })
  },
  DiskWipe: ({ admin }, { node }) =>
    admin.send('StartDiskTask', { node, disk: 'sdb', task: 'Wipe', periodMs: 120_000 }),
  async TenantDelete({ admin, newName }) {
    const name = newName('tenant').replace('-', '')
    const limits = {
      quota: amountsToResources(new Map()),
      nodeSelector: '',
      allowedStorageClasses: [],
    }

    const spec = admitTenantSpec(name, { parent: 'root', ...limits })
    await admin.send('CreateTenant', { name, labels, spec })
    await admin.createVolume(`${name}-data`, { replicas: 2, tenant: name })
    await admin.send('DeleteTenantTree', { name, deleteBackups: false, force: false })
  },

  BackupCreate: backUp,
  BackupVerify: async (run, subject) =>
    run.admin.send('VerifyBackup', { name: await backUp(run, subject) }),
  BackupBrowse: async (run, subject) =>
    run.admin.send('BrowseBackup', { name: await backUp(run, subject) }),
  async BackupRestore(run, subject) {
    const [backup, name] = [await backUp(run, subject), run.newName('restored')]
    const defaults = { disk: '', storageClass: '', pool: '', replicas: 0, start: false, labels }
    await run.admin.send('RestoreBackup', { backup, name, ...defaults })
    await deleteLater(run, name)
  },

  VirtualMachineMove: moveVm,
  async VirtualMachineRollback(run, subject) {
    const request = { name: subject.vm, restart: true, requestId: '' }

    if (run.world.rng.next() < 0.3) {
      const backup = await backUp(run, { ...subject, volume: '' })
      return run.admin.send('RollbackVirtualMachine', { ...request, snapshot: '', backup })
    }

    const snapshot = run.newName('checkpoint')
    await run.admin.send('CreateVmSnapshot', { name: snapshot, labels, virtualMachine: subject.vm })
    await pause(run, SHORT_MS)
    return run.admin.send('RollbackVirtualMachine', { ...request, snapshot })
  },
  async VirtualMachineClone(run, { vm }) {
    const name = run.newName('twin')
    const source = { virtualMachine: vm, snapshot: '' }
    await run.admin.send('CloneVirtualMachine', { ...source, name, labels, start: true, nodes: [] })
    await pause(run, LONG_MS)
    await run.admin.send('DeleteVirtualMachine', { name, keepVolumes: false })
  },
  VirtualMachineImport: ({ admin, world }) =>
    admin.send('ImportVirtualMachine', importRequest(world.rng.uuid())),
  async VirtualMachineReinstall(run, { vm }) {
    const request = { name: vm, image: await createImage(run), sshKeys: [] }
    await run.admin.send('ReinstallVirtualMachine', {
      ...request,
      keepVolume: false,
      requestId: '',
    })
  },
  async VirtualMachineRescue(run, { vm }) {
    await run.admin.send('RescueVirtualMachine', {
      name: vm,
      image: await createImage(run),
      sshKeys: [],
    })
    await pause(run, LONG_MS)
    await run.admin.send('UnrescueVirtualMachine', { name: vm })
  },
}

/** Work that has no kind of operation of its own. */
export const COMMANDS = {
  maintenance: (run, { node }) => drain(run, node, { maintenanceSeconds: 0 }),
  removeReplica: ({ admin }, { node, volume }) => admin.send('RemoveReplica', { volume, node }),
  setFailoverDelay: ({ admin, world }) =>
    admin.send('UpdateSettings', {
      values: { 'vm.failover-after': pick(world.rng, [15_000, 30_000, 90_000]) },
    }),
  async stopAndStart(run, { vm }) {
    const update = { name: vm, setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
    for (const runPolicy of ['Halted', 'Always'] as const) {
      await run.admin.sendCommand((admission) =>
        updateVirtualMachineCommand(admission, ACTOR, { ...update, runPolicy }),
      )
      await pause(run, SHORT_MS)
    }
  },
} satisfies Record<string, Action>

/** Detaches a volume, or tries to attach it on some node whether it is attached or not. */
export async function reattach(run: Run): Promise<void> {
  const { admin, volumes, world } = run
  const volume = pick(world.rng, volumes)
  const [attachment] = world.state()?.volumes.get(volume)?.status.attachments ?? []

  await (attachment && world.rng.next() < 0.5
    ? admin.send('DetachVolume', { volume, node: attachment.node })
    : admin.send('AttachVolume', { volume, node: anyNode(run), sharedMs: 0, force: false }))
}

/** Cancels some operation a moment later, at whatever step it has reached. */
export async function cancelOperation(run: Run): Promise<void> {
  const { admin, world } = run
  await pause(run, SHORT_MS / 2)

  const running = world.state()?.runningOperations() ?? []
  if (running.length === 0) return

  await admin.send('CancelOperation', { name: pick(world.rng, running).meta.name })
}

/** Undefined while there is no coordinator, or if the chosen volume is gone. */
export function pickSubject(run: Run): Subject | undefined {
  const { rng, state } = run.world
  const vm = pick(rng, run.vms)
  const disks = state()?.virtualMachines.get(vm)?.status.disks ?? []
  const volume = pick(rng, [...run.volumes, ...disks.map((disk) => disk.volume)])

  const record = state()?.volumes.get(volume)
  return record && { volume, record, vm, node: anyNode(run) }
}

/** The handover is too short for random timing, so some migrations are cancelled right in it. */
async function moveVm(run: Run, { node, vm }: Subject): Promise<void> {
  const { admin, guestsOf, world } = run
  const { rng } = world
  const toNode = pick(rng, ['', node])
  const consent = { withLocalDisks: true, leaveSnapshots: true, allowRestart: rng.next() < 0.5 }
  const refusal = await admin.send('MoveVirtualMachine', { name: vm, toNode, ...consent })
  if (refusal || rng.next() < 0.6) return

  const deadline = world.clock.now() + SHORT_MS
  while (guestsOf(vm).length > 0 && world.clock.now() < deadline) await sleep(world.clock, 100)
  await pause(run, 600)

  const operation = world.state()?.runningOperation('VirtualMachineMove', `vm/${vm}`)
  if (operation) await admin.send('CancelOperation', { name: operation.meta.name })
}

async function takeSnapshot(run: Run, { volume }: Subject): Promise<string> {
  const scheduled = pick(run.world.rng, [labels, { [EXPENDABLE_LABEL]: 'true' }])
  const named = { name: run.newName('snapshot'), labels: scheduled, dryRun: false }
  await run.admin.sendCommand((admission) => createSnapshotCommand(admission, ACTOR, named, volume))
  await pause(run, SHORT_MS)
  return named.name
}

/** Keeps the cluster small, which keeps a seed cheap. */
async function deleteLater(run: Run, name: string): Promise<void> {
  await pause(run, LONG_MS)
  await run.admin.send('DeleteVolume', { name })
}

async function drain(run: Run, node: string, mode: { maintenanceSeconds?: number }): Promise<void> {
  await run.admin.send('DrainNode', { node, concurrency: 0, ...mode })
  await pause(run, LONG_MS)
  await run.admin.send('RestoreNode', { node })
}

/** Applies the moves that would drain the node. */
async function rebalance({ admin, world }: Run, { node }: Subject): Promise<void> {
  await admin.sendCommand((admission) => {
    const dryRun = {
      ...admission.plain('DrainNode', ACTOR, { node, concurrency: 0 }),
      dryRun: true,
    }

    const { copiedBytes = 0, moves = [] } = decide(world.state()!, dryRun).outcome.drain ?? {}

    const scores = { imbalanceBefore: 1, imbalanceAfter: 0, summary: '', resourceVersion: 0 }
    const plan = { id: 'plan', objective: 'Spread' as const, moves, copiedBytes, ...scores }
    return admission.plain('ApplyRebalance', ACTOR, { plan, limits: NO_LIMITS })
  })
}

/** Backs up the volume, or the VM if no volume is named. */
async function backUp(run: Run, { vm, volume }: Subject): Promise<string> {
  const { admin, newName, world } = run
  const target = 'nas'

  if (!world.state()?.table('dataBackupTarget').has(target)) {
    // Simulated targets outlive a run, and what an earlier seed stored would change this one.
    const limits = { bandwidthBytesPerSecond: 0, maxJobsPerNode: 1, readOnly: false }
    const spec = { location: `/backups/${run.number}`, region: '', ...limits }
    const secrets = { recoveryKey: '0'.repeat(64), accessKeyId: '', secretAccessKey: '' }
    await admin.send('CreateBackupTarget', { name: target, labels, spec })
    await admin.send('SetBackupTargetSecrets', { name: target, ...secrets })
    await pause(run, SHORT_MS)
  }

  const name = newName('backup')
  await admin.send('CreateBackup', {
    name,
    labels,
    target,
    volume,
    virtualMachine: volume === '' ? vm : '',
    full: false,
  })
  await pause(run, LONG_MS)
  return name
}

async function createImage(run: Run): Promise<string> {
  const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), sha512: '' }
  await run.admin.send('CreateImage', { name: 'os', labels, spec })
  await pause(run, 2_000)
  return 'os'
}
