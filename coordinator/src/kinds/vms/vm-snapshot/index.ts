/** VM snapshots, and the clones that are built on them. */
import type { Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCloneVm } from './clone.ts'
import { vmSnapshots } from './resource.ts'
import { decideCreateVmSnapshot, decideDeleteVmSnapshot } from './snapshot.ts'
import { decideRefreshVmSnapshot, type VmSnapshotRecord } from './status.ts'
import { tenancy } from './tenancy.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly vmSnapshot: VmSnapshotRecord
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateVmSnapshot: {
      readonly name: string
      readonly labels: Labels
      readonly virtualMachine: string
    }
    readonly DeleteVmSnapshot: { readonly name: string }
    readonly RefreshVmSnapshot: { readonly name: string }
    readonly CloneVirtualMachine: {
      /** The source; may be empty if there is a snapshot. */
      readonly virtualMachine: string
      /** Empty clones the VM's current disks. */
      readonly snapshot: string
      /** The new VM. */
      readonly name: string
      readonly labels: Labels
      readonly start: boolean
      readonly nodes?: readonly string[]
      readonly storageClass?: string | undefined
      readonly replicas?: number | undefined
    }
  }
}

export const vmSnapshot = defineKind({
  resource: vmSnapshots,
  tenancy,
  decisions: {
    CreateVmSnapshot: decideCreateVmSnapshot,
    DeleteVmSnapshot: decideDeleteVmSnapshot,
    RefreshVmSnapshot: decideRefreshVmSnapshot,
    CloneVirtualMachine: decideCloneVm,
  },
})
