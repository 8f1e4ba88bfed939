/**
 * Recovery after the cluster state is restored from a backup, since which VMs may have moved. Every
 * node and VM is marked as unverified. A node reports its resources before it gets a desired state.
 * A VM is recorded on the node where it is found, and is not started while it could be on a node
 * that has not reported. Existing data is protected from deletions that the restored state orders.
 */
import type { ObservedReplica } from '@keelson/shared/model'
import type { AssignedResource } from '../../common/assignment.ts'
import { defineKind } from '../../kind.ts'
import { decideMarkReplicaUnconfirmed } from '../../storage/replica/all-outdated.ts'
import type { FoundVm } from './found.ts'
import { decideBeginRecovery, decideEndNodeRecovery, decideRecoverNetworkItem } from './nodes.ts'
import { decideUnprotectData } from './protected-data.ts'
import { decideDeleteUnmanagedVm } from './unmanaged.ts'
import { decideMarkVmMissing, decideRecoverVm, decideReleaseVm } from './vms.ts'
import { decideRecoverReplica } from './volumes.ts'

export { findOnNode } from './found.ts'
export { markRestored } from './nodes.ts'
export { withRecovery } from './on-nodes.ts'
export { findData, poolWipeId } from './protected-data.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly BeginRecovery: {
      readonly kind: 'node' | 'virtualMachine' | 'schedule' | 'operation'
      readonly name: string
    }
    readonly RecoverVm: { readonly node: string; readonly found: FoundVm }
    readonly RecoverReplica: { readonly node: string; readonly report: ObservedReplica }
    readonly MarkReplicaUnconfirmed: { readonly node: string; readonly volume: string }
    readonly MarkVmMissing: { readonly node: string; readonly name: string }
    readonly RecoverNetworkItem: AssignedResource & { readonly node: string; readonly uid: string }
    readonly EndNodeRecovery: {
      readonly node: string
      readonly segments: readonly number[]
      readonly data: readonly string[]
    }
    readonly UnprotectData: {
      readonly node: string
      readonly ids: readonly string[]
      /** The subject whose deletion an administrator has confirmed. */
      readonly confirmed?: string
    }
    /** Ends the hold on a VM once all nodes have reported. */
    readonly ReleaseVm: { readonly name: string }
    readonly DeleteUnmanagedVm: { readonly uid: string }
  }
}

export const recovery = defineKind({
  decisions: {
    BeginRecovery: decideBeginRecovery,
    RecoverVm: decideRecoverVm,
    RecoverReplica: decideRecoverReplica,
    MarkReplicaUnconfirmed: decideMarkReplicaUnconfirmed,
    MarkVmMissing: decideMarkVmMissing,
    RecoverNetworkItem: decideRecoverNetworkItem,
    EndNodeRecovery: decideEndNodeRecovery,
    UnprotectData: decideUnprotectData,
    ReleaseVm: decideReleaseVm,
    DeleteUnmanagedVm: decideDeleteUnmanagedVm,
  },
})
