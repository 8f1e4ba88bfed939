/** The VMs, apps and volumes that a schedule selects. */
import {
  isImageCopy,
  isWithin,
  type ObjectMeta,
  parseSelector,
  type Schedule,
  type VirtualMachine,
} from '@keelson/shared/model'
import { createGrouping, type StateView, type VmRecord } from '../../../state/index.ts'
import type { AppRecord } from '../../cluster/app/records.ts'
import { dataVolumeOf } from '../../cluster/app/report.ts'
import { isScratchVolume } from '../../common/scratch-volume.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { writableDisks } from '../../vms/vm-snapshot/disks.ts'
import type { ScheduleTask } from './records.ts'

/** A VM, app or volume with data of its own. */
export interface Source {
  readonly kind: 'app' | 'vm' | 'volume'
  /** "app/ID", "vm/ID" or "volume/ID". */
  readonly subject: string
  readonly meta: ObjectMeta
  /** An app whose backups have no volume. */
  readonly specOnly?: true
}

const NO_BACKUP = 'keelson.io/no-backup'

const appsByTenant = createGrouping<AppRecord>(({ meta }) => meta.tenant ?? '')

/** Whether its owner has declared that a source needs no backup. */
export function isExcluded({ labels }: ObjectMeta): boolean {
  return labels[NO_BACKUP] === 'true'
}

/** A corrupt VM record has a finding of its own, and must not hide those of all other sources. */
function dataVolumesOf({ spec }: VirtualMachine): readonly string[] {
  try {
    return writableDisks(spec).map(volumeOf)
  } catch {
    return []
  }
}

function appSource(state: StateView, subject: string): Source | undefined {
  const app = state.table('managedApp').get(subject.slice('app/'.length))
  if (!app) return undefined
  if (!app.savesData) return { kind: 'app', subject, meta: app.meta, specOnly: true }

  // An app that has never run has nothing to save, and one whose volume is gone no longer has.
  const volume = dataVolumeOf(state, app)
  if (!volume) return undefined

  const labels = { ...app.meta.labels, ...(isExcluded(volume.meta) && { [NO_BACKUP]: 'true' }) }
  return { kind: 'app', subject, meta: { ...app.meta, labels } }
}

function sourceAt(state: StateView, subject: string): Source | undefined {
  if (subject.startsWith('app/')) return appSource(state, subject)

  const kind = subject.startsWith('vm/') ? 'vm' : 'volume'
  const id = subject.slice(kind.length + 1)
  const vm: VmRecord | undefined = kind === 'vm' ? state.virtualMachines.get(id) : undefined
  const meta = kind === 'vm' ? vm?.meta : state.volumes.get(id)?.meta
  if (!meta || meta.deletionRequestedAt !== undefined) return undefined
  if (vm?.diskImport || state.runningOperation('BackupRestore', subject)) return undefined

  const hasData = vm
    ? dataVolumesOf(vm).length > 0
    : !isImageCopy(id) && !isScratchVolume(meta) && !state.volumes.get(id)?.status.temporaryFor

  return hasData ? { kind, subject, meta } : undefined
}

/** The source of a task, unless it has been deleted. */
export function sourceOfTask(state: StateView, task: ScheduleTask): Source | undefined {
  const source = sourceAt(state, task.subject)
  return source?.meta.uid === task.sourceUid ? source : undefined
}

/** The sources whose subject sorts after `cursor`, in order. */
export function* allSources(state: StateView, cursor = ''): Generator<Source> {
  const tables = {
    app: state.table('managedApp'),
    vm: state.virtualMachines,
    volume: state.volumes,
  }

  for (const [kind, table] of Object.entries(tables)) {
    for (const id of table.sortedIds()) {
      const subject = `${kind}/${id}`
      const source = subject > cursor && sourceAt(state, subject)
      if (source) yield source
    }
  }
}

/** The VMs that have this source as a writable disk. */
export function vmsWithDisk(state: StateView, { kind, meta }: Source): VirtualMachine[] {
  if (kind !== 'volume') return []
  return [...state.nodeIndex.vmsOf(meta.name)]
    .flatMap((name) => state.virtualMachines.get(name) ?? [])
    .filter((vm) => dataVolumesOf(vm).includes(meta.name))
}

/** The app whose backups have the data of this volume, which is its primary's or a copy of that. */
export function appWithData(state: StateView, { kind, meta }: Source): Source | undefined {
  if (kind !== 'volume') return undefined

  const app = appsByTenant(state.table('managedApp'), meta.tenant ?? '').find(
    ({ savesData, volumeUids }) => savesData && volumeUids.includes(meta.uid),
  )

  const source = app && appSource(state, `app/${app.meta.name}`)
  return source && !isExcluded(source.meta) ? source : undefined
}

/** Returns a test for whether the schedule selects a source. */
export function selectorOf(state: StateView, schedule: Schedule): (source: Source) => boolean {
  const { action, selector, sources, sourceTenants } = schedule.spec
  if (action === 'ClusterBackup') return () => false

  const hasLabels = parseSelector(selector)
  const owner = schedule.meta.tenant
  const isExempt = (meta: ObjectMeta): boolean => action !== 'Snapshot' && isExcluded(meta)

  function matches({ labels, tenant }: ObjectMeta): boolean {
    const belongsTo = (ancestor: string): boolean => !!tenant && isWithin(tenant, ancestor)
    if (owner !== undefined && !belongsTo(owner)) return false
    return (sourceTenants.length === 0 || sourceTenants.some(belongsTo)) && hasLabels(labels)
  }

  return (source) => {
    if (!matches(source.meta) || isExempt(source.meta)) return false
    if (sources !== 'All') return source.kind === (sources === 'Vms' ? 'vm' : 'volume')

    // Apps have no snapshots, and a restore test needs a disk.
    if (source.kind === 'app') {
      return action === 'Backup' || (action === 'RestoreTest' && !source.specOnly)
    }

    const app = action === 'Snapshot' ? undefined : appWithData(state, source)
    return ![...vmsWithDisk(state, source), app].some((one) => one && matches(one.meta))
  }
}
