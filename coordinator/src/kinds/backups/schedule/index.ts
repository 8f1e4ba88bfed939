/** Schedules for snapshots, backups and restore tests, and the backup coverage that results. */
import type { ScheduleSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideReportClusterBackup } from './cluster-task.ts'
import { schedules } from './resource.ts'
import { decideRunSchedule } from './run.ts'
import { decideCreateSchedule, decideDeleteSchedule, decideUpdateSchedule } from './schedule.ts'

export { isMisdated } from './clock.ts'
export { awaitsClusterBackup } from './cluster-task.ts'
export {
  backupCoverage,
  type Coverage,
  isStateBackupOverdue,
  STALE_BACKUP_MS,
  summarizeCoverage,
} from './coverage.ts'
export { countExpired } from './recovery-points.ts'
export { expiredPoints, type Retention } from './retention.ts'
export { decideAdvanceSchedule, isScheduleActive } from './run.ts'
export { unusedScratchVolumes } from './scratch.ts'
export { schedules }

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateSchedule: OwnedCreateFields<ScheduleSpec>
    readonly UpdateSchedule: ReplaceSpecFields<ScheduleSpec>
    readonly DeleteSchedule: { readonly name: string }
    readonly RunSchedule: { readonly name: string; readonly releaseHeld?: boolean | undefined }
    readonly AdvanceSchedule: { readonly name: string }
    readonly ReportClusterBackup: {
      readonly name: string
      readonly scheduleUid: string
      readonly result:
        | { readonly revision: number; readonly createdAt: number }
        | { readonly revision: number; readonly createdAt: number; readonly error: string }
        | { readonly error: string }
    }
  }
}

/** The kind. AdvanceSchedule is registered in `decide.ts`, because it issues other commands. */
export const schedule = defineKind({
  resource: schedules,
  tenancy: {
    methods: { RunSchedule: 'change', ListBackupCoverage: 'read' },
    fields: {
      RunScheduleRequest: { name: 'own' },
    },
  },
  decisions: {
    CreateSchedule: decideCreateSchedule,
    UpdateSchedule: decideUpdateSchedule,
    DeleteSchedule: decideDeleteSchedule,
    RunSchedule: decideRunSchedule,
    ReportClusterBackup: decideReportClusterBackup,
  },
})
