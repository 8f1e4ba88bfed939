/** Keeps the records of managed apps as the Kubernetes layer reports them. */
import { parseAppId, sameData, tenantOfNamespace } from '@keelson/shared/model'
import {
  createDraft,
  createGrouping,
  type StateView,
  type VolumeRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { newMeta } from '../../common/lookup.ts'
import type { AppRecord } from './records.ts'
import { closeUsagePeriod } from './usage.ts'

const volumesByUid = createGrouping<VolumeRecord>(({ meta }) => meta.uid)

/** The volume that a backup of the app saves, if that exists. */
export function dataVolumeOf(
  state: StateView,
  { dataVolume }: AppRecord,
): VolumeRecord | undefined {
  const volume = state.volumes.get(dataVolume?.name ?? '')
  return volume?.meta.uid === dataVolume?.uid ? volume : undefined
}

/** Writes nothing if the report has nothing new. */
export function decideReportApp(state: StateView, command: CommandOf<'ReportApp'>): Decision {
  const { app: name, createdAt, definition, labels, savesData, stamp, uid, volumeUids } = command
  const draft = createDraft(state, stamp)
  const stored = state.table('managedApp').get(name)
  const before = stored?.meta.uid === uid ? stored : undefined

  const owner = tenantOfNamespace(parseAppId(name).namespace)
  const tenant = state.table('tenant').has(owner) ? owner : ''

  // While no server is the primary, the last one still has the data.
  const [volume] = volumesByUid(state.volumes, command.dataVolumeUid)
  const dataVolume = volume ? { name: volume.meta.name, uid: volume.meta.uid } : before?.dataVolume

  const { amounts } = command
  const isSamePeriod = sameData(amounts, before?.using?.amounts) && before?.meta.tenant === tenant
  if (stored && !isSamePeriod) closeUsagePeriod(draft, stored)

  const using = { amounts, since: isSamePeriod ? before.using!.since : stamp.now }

  const meta = newMeta(name, labels, { ...stamp, now: createdAt, uid }, { tenant })
  const record: AppRecord = {
    meta: { ...meta, resourceVersion: before?.meta.resourceVersion ?? 0 },
    definition,
    volumeUids,
    ...(savesData && { savesData, ...(dataVolume && { dataVolume }) }),
    ...(command.isStateless && { isStateless: true }),
    ...(tenant !== '' && Object.keys(amounts).length > 0 && { using }),
  }

  if (!sameData(record, before)) draft.put('managedApp', name, record)
  return draft.decision({ name })
}

/** Removes the record of a deleted app. Its backups stay. */
export function decideForgetApp(
  state: StateView,
  { app: name, stamp }: CommandOf<'ForgetApp'>,
): Decision {
  const draft = createDraft(state, stamp)
  const app = state.table('managedApp').get(name)
  if (app) {
    closeUsagePeriod(draft, app)
    draft.remove('managedApp', name)
  }

  return draft.decision({ name })
}
