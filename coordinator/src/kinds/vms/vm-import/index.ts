/** VM imports: a client streams disks through the coordinator into the volumes of a new VM. */
import type { ImportedDiskProgress } from '../../../state/index.ts'
import { defineKind } from '../../kind.ts'
import { decideImportVm, decideRecordImportProgress } from './import.ts'
import { onNodes } from './on-nodes.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly ImportVirtualMachine: Commands['CreateVirtualMachine']
    readonly RecordImportProgress: {
      readonly name: string
      readonly session: string
      readonly disks: readonly ImportedDiskProgress[]
      readonly complete: boolean
    }
  }
}

/** An import has no table of its own: its state is part of the VM's record. */
export const vmImport = defineKind({
  onNodes,
  decisions: {
    ImportVirtualMachine: decideImportVm,
    RecordImportProgress: decideRecordImportProgress,
  },
})
