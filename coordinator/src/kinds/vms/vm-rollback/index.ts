/** Rolls a VM back to one of its snapshots or backups. */
import { defineKind } from '../../kind.ts'
import { decideRollbackVm } from './rollback.ts'
import { decideRollbackToBackup } from './to-backup.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly RollbackVirtualMachine: {
      readonly name: string
      readonly snapshot: string
      /** Instead of a snapshot. */
      readonly backup?: string | undefined
      /** Shuts a running VM down first, and starts it afterward. */
      readonly restart: boolean
      readonly requestId: string
    }
  }

  interface DecisionOutcome {
    readonly overwrittenVolumes?: readonly string[]
  }
}

/** Tenant access to rollbacks is declared in `vm-snapshot/tenancy.ts`. */
export const vmRollbacks = defineKind({
  decisions: {
    RollbackVirtualMachine: (state, command) =>
      command.backup ? decideRollbackToBackup(state, command) : decideRollbackVm(state, command),
  },
})
