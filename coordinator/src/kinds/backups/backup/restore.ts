/** Starts a restore: creates empty volumes, with their VM. `restore-steps.ts` fills them. */
import {
  type AffinityRule,
  checkLabels,
  checkName,
  localName,
  NO_RULES,
  parseAppId,
  RESTORING,
  scopeOf,
  setCondition,
  type VirtualMachine,
  type VolumeSpec,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { idFor } from '../../common/ids.ts'
import { findVm, requireUnusedName } from '../../common/lookup.ts'
import { refuseInvalid, refuseVolume } from '../../common/refuse.ts'
import { copiedLabels, endEncryptionRequirement } from '../../copies/index.ts'
import { refuseImageCacheName } from '../../storage/image-copy/index.ts'
import { admitVolumeSpec } from '../../storage/replica/admit.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { putVolume } from '../../storage/replica/volume-record.ts'
import { decideCreateVolume } from '../../storage/volume/volume.ts'
import { canRunJobs } from '../backup-job/jobs.ts'
import type { BackupRecord, RestoredVolume } from '../backup-job/records.ts'
import { findReadyBackup } from './lookup.ts'
import { type RestoreContext, type SavedVm, withoutNetworking } from './networks/index.ts'
import { planApp, setClaim } from './restore-app.ts'
import { planInstance } from './restore-instance.ts'
import { restoredVolumeSpec, restoreMode } from './restore-specs.ts'
import { reserveStart } from './restore-start.ts'
import { createRestoredVm } from './restore-vm.ts'
import { type SavedApp, sourceOf } from './source.ts'

/** Restores a backup to a new volume, VM or app of the backup's tenant. */
export function decideRestoreBackup(
  state: StateView,
  command: CommandOf<'RestoreBackup'>,
): Decision {
  checkLabels(command.labels)
  const backup = findReadyBackup(state, command.backup)
  const draft = createDraft(state, command.stamp)
  const tenant = ownerOfRestore(backup, command)
  const context: RestoreContext = { draft, command, backup, tenant, notes: new Set() }
  const saved = command.disk === '' ? savedVmOf(context) : undefined
  const app = command.disk === '' ? sourceOf(backup).app : undefined
  if (!['', tenant].includes(scopeOf(command.name))) {
    const noun = app ? 'app' : 'volume'
    refuseInvalid(`name: a restored ${saved ? 'VM' : noun} belongs to the owner of its backup`)
  }

  if (command.forVirtualMachine && (app || saved)) {
    refuseInvalid('for_virtual_machine: only a single disk can be restored for a VM')
  }

  if (app) return restoreApp(context, app)

  const vm = saved && createVm(context, saved)
  const disks = vm ? disksOf(vm, backup) : [createRestoredVolume(context)]
  const volumes = disks.map((disk) => prepareNewVolume(draft, backup, disk))
  const name = vm?.meta.name ?? volumes[0]!.name
  const subject = `${vm ? 'vm' : 'volume'}/${name}`
  const message = `restoring backup "${backup.meta.name}"`
  const operation = startOperation(draft, 'BackupRestore', subject, message)
  const runPolicy = saved && command.start ? saved.spec.runPolicy : 'Halted'
  const obstacle = runPolicy !== 'Halted' && reserveStart(draft, name, operation)
  if (obstacle) context.notes.add(`the VM will stay stopped unless this changes: ${obstacle}`)

  draft.put('dataBackupRestore', operation, {
    operation,
    backup: backup.meta.name,
    volumes,
    ...(vm && { vm: { name, runPolicy } }),
  })
  draft.event('Normal', 'BackupRestoreStarted', subject, [message, ...context.notes].join('; '))
  return draft.decision({ name, operation, notes: [...context.notes] })
}

function restoreApp(context: RestoreContext, saved: SavedApp): Decision {
  const { backup, command, draft, notes } = context
  const app = planApp(context, saved)

  // The app's own name may be that of a volume, and CSI names its volumes like this.
  const forClaim = { ...command, name: `pvc-${derivedUid(draft.stamp.uid, 'claim')}`, labels: {} }
  const volumes = backup.status.disks.map(() =>
    prepareNewVolume(draft, backup, createRestoredVolume({ ...context, command: forClaim })),
  )

  setClaim(draft, { app, volumes }, { name: parseAppId(app.id).name, uid: '' })

  const subject = `app/${app.id}`
  const message = `restoring backup "${backup.meta.name}"`
  const operation = startOperation(draft, 'BackupRestore', subject, message)
  draft.put('dataBackupRestore', operation, { operation, backup: backup.meta.name, volumes, app })
  draft.event('Normal', 'BackupRestoreStarted', subject, [message, ...notes].join('; '))
  return draft.decision({ name: app.id, operation, notes: [...notes] })
}

function createVm(context: RestoreContext, saved: SavedVm): VirtualMachine {
  const instance = planInstance(context, saved)
  const name = instance?.record ?? newId(context, 'virtualMachine', saved.name)
  return createRestoredVm(context, saved, name, instance)
}

/** The disks of a VMInstance can have new names, so they are matched by position. */
function disksOf(vm: VirtualMachine, backup: BackupRecord): readonly RestoreDisk[] {
  return backup.status.disks.map(({ name }, index) => ({
    name,
    volume: vm.status.disks[index]!.volume,
  }))
}

/** Only administrators see the backup of a deleted tenant, and can give it to the namesake. */
function ownerOfRestore(backup: BackupRecord, { name }: CommandOf<'RestoreBackup'>): string {
  const { tenant } = sourceOf(backup)
  return backup.meta.tenant ?? (scopeOf(name) === tenant ? tenant : '')
}

/** The networks of a deleted tenant's VM must not be looked up or created in a namesake. */
function savedVmOf({ backup, notes, tenant }: RestoreContext): SavedVm | undefined {
  const { vm } = sourceOf(backup)
  if (!vm || vm.tenant === tenant) return vm

  // A tenant that was assigned the backup must not learn the former tenant's name.
  if (tenant !== '') {
    notes.add('another tenant made the backup, so the VM gets no interfaces')
  } else {
    notes.add(
      `its tenant "${vm.tenant}" was deleted or is another cluster's, so the VM gets no tenant and no interfaces`,
    )
    notes.add(
      `to restore it for the current tenant of that name: --name ${vm.tenant}/${localName(vm.name)}`,
    )
  }

  const spec = { ...vm.spec, rules: { ...vm.spec.rules, affinities: [] } }
  return withoutNetworking({ ...vm, tenant, spec, instance: undefined })
}

function newId(
  { backup, command, draft, tenant }: RestoreContext,
  kind: 'volume' | 'virtualMachine',
  original: string,
): string {
  const noun = kind === 'volume' ? 'volume' : 'VM'
  const id = idFor(draft.state, kind, tenant, checkName(noun, localName(command.name || original)))
  const isSource =
    kind === 'virtualMachine' && draft.get(kind, id)?.meta.uid === backup.status.sourceUid

  const inPlace = isSource ? ', or overwrite its disks with --in-place' : ''
  const remedy = `choose another name with --name${inPlace}`
  requireUnusedName(noun, draft.get(kind, id), draft.stamp, remedy)

  return id
}

/** A disk of a backup, and the volume that receives it. */
export interface RestoreDisk {
  readonly name: string
  readonly volume: string
}

function createRestoredVolume(context: RestoreContext): RestoreDisk {
  const { backup, command, draft, tenant } = context
  const disks = backup.status.disks.map(({ name }) => name)
  const index = command.disk === '' ? 0 : disks.indexOf(command.disk)
  if (index < 0) {
    refuseInvalid(
      `disk: backup "${backup.meta.name}" has ${disks.length > 0 ? `only ${disks.join(', ')}` : 'no disks'}`,
    )
  }

  const saved = sourceOf(backup).volumes[index]!
  const name = newId(context, 'volume', saved.name)
  refuseImageCacheName(name)

  const stamp = { ...draft.stamp, uid: derivedUid(draft.stamp.uid, name) }
  const mode = restoreMode(name, saved)
  const labels = copiedLabels(mode, saved.labels, command.labels)
  const spec = besideVm(context, restoredVolumeSpec(context, mode, index))
  includeDecision(draft, (state) =>
    decideCreateVolume(state, { type: 'CreateVolume', stamp, name, labels, tenant, spec }),
  )

  return { name: disks[index]!, volume: name }
}

/** A VM can use only a volume with a replica on its node, or on that of its other disks. */
function besideVm({ command, draft, tenant }: RestoreContext, spec: VolumeSpec): VolumeSpec {
  if (!command.forVirtualMachine) return spec

  const { meta, status } = findVm(draft.state, command.forVirtualMachine)
  if ((meta.tenant ?? '') !== tenant) {
    refuseInvalid(`for_virtual_machine: VM "${meta.name}" has another owner than the backup`)
  }

  // A preference does not bind later moves.
  const near = (target: 'VirtualMachine' | 'Volume', name: string): AffinityRule => ({
    target,
    names: [name],
    labelSelector: '',
    failureDomain: '',
    relation: 'Together',
    strength: 'Preferred',
    weight: 100,
  })

  const disks = status.disks.slice(0, 1).map(({ volume }) => near('Volume', volume))
  const affinities = [near('VirtualMachine', meta.name), ...disks]
  return admitVolumeSpec({ ...spec, rules: { ...NO_RULES, affinities } })
}

function prepareNewVolume(draft: Draft, backup: BackupRecord, disk: RestoreDisk): RestoredVolume {
  const index = backup.status.disks.findIndex(({ name }) => name === disk.name)
  endEncryptionRequirement(draft, disk.volume, sourceOf(backup).volumes[index]!.spec)
  return markRestoring(draft, backup, disk)
}

/** Keeps other users away from the volume, and chooses the node that writes it. */
export function markRestoring(
  draft: Draft,
  backup: BackupRecord,
  disk: RestoreDisk,
  preferredNode = '',
): RestoredVolume {
  const volume = draft.get('volume', disk.volume)!
  const nodes = dataReplicas(volume).map(({ node }) => node)
  const capable = nodes.filter((one) => canRunJobs(draft.state, one))
  const node =
    capable.find((one) => one === preferredNode) ??
    capable[0] ??
    refuseVolume(
      volume,
      `cannot be restored: restic is not installed on ${nodes.join(', ')}`,
      'install restic there',
    )

  const message = `from backup "${backup.meta.name}"`
  const condition = { type: RESTORING, status: 'True', reason: 'BackupRestore', message } as const
  const conditions = setCondition(volume.status.conditions, condition, draft.stamp.now)

  // Any value of `filesystem` keeps the storage class from ever formatting the volume.
  putVolume(draft, withStatus(volume, { conditions, filesystem: '' }))
  return { disk: disk.name, name: disk.volume, uid: volume.meta.uid, node }
}
