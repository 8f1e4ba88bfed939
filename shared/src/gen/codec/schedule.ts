// Made of keelson/v1/schedule.proto by `make gen`.
import type * as model from '../model/schedule.ts'
import type * as pb from '../keelson/v1/schedule.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const scheduleActionCodec = to.defaulting(to.oneOf<pb.ScheduleAction, model.ScheduleAction>({ 1: 'Backup', 2: 'Snapshot', 3: 'RestoreTest', 4: 'ClusterBackup' }), 0, 'Backup')

export const scheduleSourcesCodec = to.defaulting(to.oneOf<pb.ScheduleSources, model.ScheduleSources>({ 1: 'All', 2: 'Vms', 3: 'Volumes' }), 0, 'All')

export const scheduleSpecCodec = to.record<pb.ScheduleSpec, model.ScheduleSpec>({
  action: scheduleActionCodec,
  cron: to.text,
  timeZone: to.text,
  sources: scheduleSourcesCodec,
  selector: to.text,
  sourceTenants: to.texts,
  target: to.text,
  keepLast: to.number,
  keepDaily: to.number,
  keepWeekly: to.number,
  keepMonthly: to.number,
  suspended: to.bool,
  keepDeletedDays: to.optional(to.number),
})

export const scheduleFailureCodec = to.record<pb.ScheduleFailure, model.ScheduleFailure>({
  subject: to.text,
  message: to.text,
  retryAt: to.optional(to.time),
})

export const scheduleRunCodec = to.record<pb.ScheduleRun, model.ScheduleRun>({
  sequence: to.number,
  startedAt: to.time,
  finishedAt: to.optional(to.time),
  succeeded: to.number,
  failed: to.number,
  skipped: to.number,
  failures: to.list(scheduleFailureCodec),
})

export const scheduleStatusCodec = to.record<pb.ScheduleStatus, model.ScheduleStatus>({
  nextRunAt: to.optional(to.time),
  currentRun: to.optional(scheduleRunCodec),
  lastRun: to.optional(scheduleRunCodec),
  lastSuccessAt: to.optional(to.time),
  sourceCount: to.number,
  expiredCount: to.number,
  heldCount: to.optional(to.number),
})

export const scheduleCodec = to.record<pb.Schedule, model.Schedule>({
  meta: to.required(objectMetaCodec),
  spec: to.required(scheduleSpecCodec),
  status: to.required(scheduleStatusCodec),
})

export const backupCoverageCodec = to.record<pb.BackupCoverage, model.BackupCoverage>({
  subject: to.text,
  tenant: to.text,
  backupCount: to.number,
  lastBackupAt: to.optional(to.time),
  lastRestoreAt: to.optional(to.time),
  scheduled: to.bool,
  overdue: to.bool,
  unavailableCount: to.optional(to.number),
  lastFullReadAt: to.optional(to.time),
  specOnly: to.optional(to.bool),
})

export const backupSummaryCodec = to.record<pb.BackupSummary, model.BackupSummary>({
  sources: to.number,
  missing: to.number,
  overdue: to.number,
  untested: to.number,
  lastBackupAt: to.optional(to.time),
  lastRestoreAt: to.optional(to.time),
})
