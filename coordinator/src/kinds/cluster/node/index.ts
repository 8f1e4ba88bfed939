/** Nodes: enrollment, inventory, drain, fencing and removal. */

import type { HardwareSection, Hello, NodePhase, PodUse, Taint } from '@keelson/shared/model'
import type { AdoptedProfile, Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideConfirmNodeOff } from './confirm-off.ts'
import {
  decideDrainNode,
  decideDrainPool,
  decideReportEviction,
  decideRestoreNode,
  decideRestorePool,
} from './drain.ts'
import type { BusyVolumes } from './drain-plan.ts'
import { decideRecordInventory } from './hardware.ts'
import {
  decideEnrollNode,
  decideRecordHello,
  decideRefreshDesiredStates,
  decideReportClone,
  decideSetNodePhase,
  decideUpdateNode,
} from './node.ts'
import { decideReportPodUse } from './pod-usage.ts'
import { decideLoseNode } from './remove-lost.ts'
import { nodes } from './resource.ts'
import { decideReturnVms } from './return-vms.ts'
import { decideRevokeNodeCertificate } from './revocation.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly EnrollNode: {
      readonly node: string
      readonly labels: Labels
      readonly joinTokenId: string
      readonly joinSecretSha256: string
      readonly machineKeySha256: string
    }
    readonly RevokeNodeCertificate: { readonly node: string }
    readonly RecordHello: { readonly hello: Hello; readonly address: string }
    readonly ReportClone: {
      readonly node: string
      /** The addresses of the agent that stays connected, and of the rejected agent. */
      readonly addresses: readonly [string, string]
    }
    readonly RecordInventory: {
      readonly node: string
      readonly sections: readonly HardwareSection[]
      /** When the node was last seen, if this is its report after reconnecting. */
      readonly unseenSince?: number
    }
    readonly SetNodePhase: {
      readonly node: string
      readonly phase: NodePhase
      readonly reason: string
    }
    /** At most `MAXIMUM_WRITES` nodes. */
    readonly RefreshDocuments: { readonly nodes: readonly string[] }
    readonly UpdateNode: {
      readonly node: string
      readonly setLabels: Labels
      readonly removeLabels: readonly string[]
      /** Each replaces the existing taint with the same key and effect. */
      readonly setTaints?: readonly Taint[]
      /** The keys of the taints to remove, whatever their effect. */
      readonly removeTaints?: readonly string[]
      readonly schedulable?: boolean
      readonly witness?: boolean | undefined
      /** The hardware profile to assign; empty for none. */
      readonly profile?: string
      /** Built-in profiles to store, unless they exist already. */
      readonly adopted?: readonly AdoptedProfile[]
    }
    readonly DeleteNode: { readonly node: string }
    readonly DrainNode: {
      readonly node: string
      readonly busy?: BusyVolumes
      /** Maximum concurrent moves; 0 means the default. */
      readonly concurrency: number
      /** Absent for no limit. */
      readonly bandwidthBytesPerSecond?: number
      readonly approved?: ApprovedPlan
      /** Set for maintenance mode, which moves only VMs; 0 means the default duration. */
      readonly maintenanceSeconds?: number
    }
    readonly ReportEviction: {
      readonly node: string
      readonly podsLeft: number
      /** Why the remaining pods have not been evicted; may be empty. */
      readonly message: string
    }
    /** Resource requests of the Kubernetes pods on a node; undefined if not reported. */
    readonly ReportPodUse: { readonly node: string; readonly podUse: PodUse | undefined }
    readonly RestoreNode: { readonly node: string; readonly leaveVms?: boolean | undefined }
    readonly ReturnVms: { readonly node: string }
    readonly DrainPool: {
      readonly node: string
      readonly busy?: BusyVolumes
      /** The pool's name on the node. */
      readonly pool: string
      /** Maximum concurrent moves; 0 means the default. */
      readonly concurrency: number
    }
    readonly RestorePool: { readonly node: string; readonly pool: string }
    /** Manual fencing: confirms that an unreachable node is powered off. */
    readonly ConfirmNodeOff: { readonly node: string; readonly why: string }
    /** Declares a node permanently lost. */
    readonly LoseNode: { readonly node: string; readonly acceptDataLoss: boolean }
    /** Takes the next step in removing a lost node; a no-op if the node is not lost. */
    readonly ForgetNode: { readonly node: string }
  }
}

export const node = defineKind({
  resource: nodes,
  decisions: {
    EnrollNode: decideEnrollNode,
    RevokeNodeCertificate: decideRevokeNodeCertificate,
    RecordHello: decideRecordHello,
    ReportClone: decideReportClone,
    RecordInventory: decideRecordInventory,
    SetNodePhase: decideSetNodePhase,
    RefreshDocuments: decideRefreshDesiredStates,
    UpdateNode: decideUpdateNode,
    DrainNode: decideDrainNode,
    ReportEviction: decideReportEviction,
    ReportPodUse: decideReportPodUse,
    RestoreNode: decideRestoreNode,
    ReturnVms: decideReturnVms,
    DrainPool: decideDrainPool,
    RestorePool: decideRestorePool,
    LoseNode: decideLoseNode,
    ConfirmNodeOff: decideConfirmNodeOff,
  },
})
