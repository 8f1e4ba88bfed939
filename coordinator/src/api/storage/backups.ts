/** The gRPC handlers of BackupTargetService and BackupService. */
import type { BackupServiceService, BackupTargetServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { backups, backupTargets, virtualMachines, volumes } from '../../kinds/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { backupFileHandlers } from './backup-files.ts'

/** BackupTargetService. */
export function backupTargetHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof BackupTargetServiceService> {
  return {
    ...resourceHandlers(current, backupTargets),

    async setBackupTargetSecrets(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SetBackupTargetSecrets', request)
      return { backupTarget: presentCommitted(term, backupTargets, request.name, committed) }
    },

    async scanBackupTarget(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('ScanBackupTarget', request)
      return { backupTarget: presentCommitted(term, backupTargets, request.name, committed) }
    },
  }
}

/** BackupService. */
export function backupHandlers(current: CurrentTerm): ServiceHandlers<typeof BackupServiceService> {
  return {
    ...resourceHandlers(current, backups),
    ...backupFileHandlers(current),

    async createBackup(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('CreateBackup', request)
      const { name, operation = '' } = committed.outcome
      return {
        backup: presentCommitted(term, backups, name, committed),
        operation: request.dryRun ? '' : operation,
      }
    },

    async restoreBackup(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const isTenant = context.identity.kind === 'user' && context.identity.tenant !== undefined
      const committed = await submit('RestoreBackup', { ...request, isTenant })
      const { name, notes = [], operation = '' } = committed.outcome
      const { app, vm } = committed.record('dataBackupRestore', operation) ?? {}
      const isVm = vm !== undefined
      return {
        app: app?.id,
        volume: isVm || app ? undefined : presentCommitted(term, volumes, name, committed),
        virtualMachine: isVm ? presentCommitted(term, virtualMachines, name, committed) : undefined,
        operation: request.dryRun ? '' : operation,
        notes: [...notes],
      }
    },

    async verifyBackup(request, context) {
      const { outcome } = await authorizeMutation(current, context).submit('VerifyBackup', request)
      return { operation: outcome.operation ?? '' }
    },

    async assignBackup(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('AssignBackup', request)
      return { backup: presentCommitted(term, backups, committed.outcome.name, committed) }
    },

    async deleteBackup(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      return {
        backup: presentCommitted(
          term,
          backups,
          request.name,
          await submit('DeleteBackup', request),
        ),
      }
    },
  }
}
