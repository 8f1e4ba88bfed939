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
import { decideMoveVirtualMachine } from './migration.ts'
import { onNodes } from './on-nodes.ts'
import { decideRecordPasswordReset } from './password.ts'
import { decidePowerVirtualMachine } from './power.ts'
import { decideReportVirtualMachine } from './report.ts'
import { virtualMachines } from './resource.ts'
import { tenancy } from './tenancy.ts'
import { decideRefreshVirtualMachines } from './update.ts'
import { decideUpdateRequest } from './update-request.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly ReportKubeVirt: { readonly installed: boolean }
    readonly CreateVirtualMachine: {
      readonly name: string
      readonly labels: Labels
      /** Absent for the operator. */
      readonly tenant?: string
      /** Where it is changed; absent for here. */
      readonly kubernetes?: KubernetesObject
      readonly spec: VirtualMachineSpec
      /** The fields of the spec that got a default. */
      readonly defaulted?: readonly string[]
      /** A fresh UUID for each new volume. */
      readonly volumeUids: readonly string[]
      /** Taken if it still keeps every rule. */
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
      /** For an operation that halts the VM, and will start it again. */
      readonly keepsNode?: boolean
      /** Without a name it is changed here again. */
      readonly kubernetes?: KubernetesObject
      /** 0 does not check. */
      readonly expectedResourceVersion: number
    }
    readonly PowerVirtualMachine: {
      readonly name: string
      readonly action: PowerAction
      readonly graceSeconds?: number | undefined
      /** Nothing is restarted if more starts were asked for by now; absent does not check. */
      readonly seenStarts?: number
    }
    readonly MoveVirtualMachine: {
      readonly name: string
      /** Empty lets placement choose. */
      readonly toNode: string
      /** It may be stopped and started again if it cannot be migrated live. */
      readonly allowRestart?: boolean
      /** Its node has been without quorum on its volumes for the whole failover delay. */
      readonly isOutvoted?: boolean
      /** Its single-replica disks move to the target first. */
      readonly withLocalDisks?: boolean | undefined
      readonly diskBandwidthBytesPerSecond?: number
      /** Accepts that some snapshots of those disks cannot follow. */
      readonly leaveSnapshots?: boolean | undefined
    }
    readonly DeleteVirtualMachine: {
      readonly name: string
      readonly keepVolumes: boolean
      /** Does not wait for the engine, and ignores where the VM is managed. */
      readonly force?: boolean
    }
    readonly ReportVirtualMachine: {
      readonly name: string
      /** Absent if the engine has nothing of it any more. */
      readonly report?: EngineReport
    }
    readonly RecordPasswordReset: { readonly name: string; readonly user: string }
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
    ReportVirtualMachine: decideReportVirtualMachine,
    RecordPasswordReset: decideRecordPasswordReset,
    RefreshVirtualMachines: decideRefreshVirtualMachines,
  },
})
