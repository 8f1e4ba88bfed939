/** VMs: creation, placement, updates, migration and failover. */

import type {
  EngineReport,
  KubernetesObject,
  PowerAction,
  RunPolicy,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import type { Labels, VmPlan } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateVirtualMachine } from './create.ts'
import { decideDeleteVirtualMachine } from './delete.ts'
import { decideReportKubeVirt } from './engine-setting.ts'
import { decideFinishVmStop } from './fenced-stop.ts'
import { decideMoveVirtualMachine } from './migration.ts'
import { onNodes } from './on-nodes.ts'
import { decideRecordPasswordReset } from './password.ts'
import { decidePowerVirtualMachine } from './power.ts'
import { decideReportVirtualMachine } from './report.ts'
import { virtualMachines } from './resource.ts'
import { decideSetStartTurns, type StartTurnChange } from './start-order.ts'
import { tenancy } from './tenancy.ts'
import { decideRefreshVirtualMachines } from './update.ts'
import { decideUpdateRequest } from './update-request.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly ReportKubeVirt: { readonly installed: boolean }
    readonly CreateVirtualMachine: {
      readonly name: string
      readonly labels: Labels
      /** Absent for the administrator. */
      readonly tenant?: string
      /** The Kubernetes object that manages the VM, if any. */
      readonly kubernetes?: KubernetesObject
      readonly spec: VirtualMachineSpec
      /** The fields of the spec that got a default. */
      readonly defaulted?: readonly string[]
      /** A fresh UUID for each new volume. */
      readonly volumeUids: readonly string[]
      /** A placement from batch planning, which is used if it still satisfies every rule. */
      readonly plan?: VmPlan
    }
    readonly UpdateVirtualMachine: {
      readonly name: string
      readonly setLabels: Labels
      readonly removeLabels: readonly string[]
      /** The whole new spec. */
      readonly spec?: VirtualMachineSpec
      readonly runPolicy?: RunPolicy
      readonly graceSeconds?: number | undefined
      /** Unplugs the boot or firmware disk even from a running guest. */
      readonly force?: boolean | undefined
      /** Keeps the reservation, for an operation that halts the VM and will start it again. */
      readonly keepsNode?: boolean
      /** The Kubernetes object that manages the VM. An empty name returns control to Keelson. */
      readonly kubernetes?: KubernetesObject
      /** 0 skips the check for concurrent changes. */
      readonly expectedResourceVersion: number
    }
    readonly PowerVirtualMachine: {
      readonly name: string
      readonly action: PowerAction
      readonly graceSeconds?: number | undefined
      /** Makes a restart idempotent: it is skipped if `status.starts` already exceeds this. */
      readonly seenStarts?: number
    }
    readonly MoveVirtualMachine: {
      readonly name: string
      /** Empty lets placement choose. */
      readonly toNode: string
      /** Allows a stop and a start if the VM cannot be migrated live. */
      readonly allowRestart?: boolean
      /** The VM's node has been without quorum on its volumes for the whole failover delay. */
      readonly isOutvoted?: boolean
      /** The target must have the VM's replicas already. */
      readonly movesNoReplicas?: boolean
      /** Moves the VM's single-replica disks to the target first. */
      readonly withLocalDisks?: boolean | undefined
      readonly diskBandwidthBytesPerSecond?: number
      /** Accepts that some snapshots of those disks cannot follow. */
      readonly leaveSnapshots?: boolean | undefined
    }
    readonly DeleteVirtualMachine: {
      readonly name: string
      readonly keepVolumes: boolean
      /** Does not wait for the engine, and also deletes a VM that Kubernetes manages. */
      readonly force?: boolean
    }
    readonly FinishVmStop: {
      readonly name: string
      /** The VM's node has been without quorum on its volumes for the whole failover delay. */
      readonly isOutvoted: boolean
    }
    readonly ReportVirtualMachine: {
      readonly name: string
      /** Absent if the engine has removed the VM. */
      readonly report?: EngineReport
    }
    readonly RecordPasswordReset: { readonly name: string; readonly user: string }
    readonly SetStartTurns: { readonly changes: readonly StartTurnChange[] }
    readonly RefreshVirtualMachines: { readonly machines: readonly string[] }
  }
}

export const virtualMachine = defineKind({
  resource: virtualMachines,
  tenancy,
  onNodes,
  decisions: {
    ReportKubeVirt: decideReportKubeVirt,
    CreateVirtualMachine: decideCreateVirtualMachine,
    UpdateVirtualMachine: decideUpdateRequest,
    PowerVirtualMachine: decidePowerVirtualMachine,
    MoveVirtualMachine: decideMoveVirtualMachine,
    DeleteVirtualMachine: decideDeleteVirtualMachine,
    FinishVmStop: decideFinishVmStop,
    ReportVirtualMachine: decideReportVirtualMachine,
    RecordPasswordReset: decideRecordPasswordReset,
    SetStartTurns: decideSetStartTurns,
    RefreshVirtualMachines: decideRefreshVirtualMachines,
  },
})
