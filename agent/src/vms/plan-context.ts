/** The input and output types of the VM planners. */

import type { ItemPhase } from '@keelson/shared/model'
import type { MigrationOrder, VmState } from '@keelson/shared/node-items'
import type { PeerEndpoint } from '../connection/peers/index.ts'
import type { PeerVerdict } from '../reconcile/index.ts'
import type { CopyServerState } from './copy-servers.ts'
import type { DiskFault, DiskStep } from './disks.ts'
import type { HotplugStep } from './hotplug.ts'
import type { DomainNodeSettings, ObservedDomain } from './libvirt/index.ts'
import type { OutgoingMigrationState } from './migration-state.ts'
import type { VmRunRecord } from './records.ts'
import type { VmSpec } from './spec.ts'

/** The facts that decide whether a VM may run on this node. */
export interface RunPermission {
  /** The agent has a coordinator session, and its desired state is current. */
  readonly isCoordinatorConnected: boolean
  /** The worst verdict from the nodes of the VM's volumes, and the volume that it concerns. */
  readonly peerVerdict: PeerVerdict
  readonly volume: string
  /** A volume of the VM that is Secondary on this node. */
  readonly secondary?: string | undefined
  /** A volume of the VM whose replica on this node has been replaced. */
  readonly replaced?: string | undefined
  /** The VM's volumes that use DRBD, and so let another node run it. */
  readonly replicatedVolumes?: readonly string[]
  /** The VM's volumes that need quorum. */
  readonly quorumVolumes?: readonly string[]
  /** Since when this node has been Primary, with quorum, on all `quorumVolumes`. */
  readonly heldSince?: number | undefined
  /** The name of a VM that must start first. */
  readonly after?: string | undefined
  /** As in the spec, unless the node has waited too long for a coordinator. */
  readonly startsAfter?: string | undefined
}

/** Everything that a plan depends on. */
export interface VmPlanInput {
  readonly uid: string
  /** Undefined if the VM is to be removed from this node. */
  readonly wanted: VmSpec | undefined
  /** The VM is being removed from all nodes. */
  readonly isDeleted?: boolean | undefined
  /** Limits the grace period of a VM that is being removed. */
  readonly maxStopSeconds?: number | undefined
  /** This node's role in a live migration of the VM; undefined if none is requested. */
  readonly order?: MigrationOrder | undefined
  /** Undefined unless an outgoing migration is running, or has run since it was requested. */
  readonly outgoing?: OutgoingMigrationState | undefined
  /** Another node is migrating the VM here, or has just done so. */
  readonly isIncoming?: boolean
  /** Undefined if libvirt has no such VM. */
  readonly observed: ObservedDomain | undefined
  readonly record: VmRunRecord
  /** The node's current boot ID. */
  readonly bootId: string
  /** Epoch milliseconds. */
  readonly now: number
  /** The device size of each volume, by name. Unavailable volumes are left out. */
  readonly volumes: ReadonlyMap<string, number>
  readonly host: DomainNodeSettings
  /** Undefined means no restrictions. */
  readonly permission?: RunPermission | undefined
  /** The watchdog's timeout for the VM has run out. */
  readonly isFenced?: boolean
  /** A snapshot needs the guest's file systems frozen. */
  readonly isHeld?: boolean
  /** Changes when the VM's TPM or UEFI state is written; undefined without a firmware volume. */
  readonly firmwareStamp?: string | undefined
  /** Undefined unless this agent process serves a sparse copy of one of the VM's disks. */
  readonly copyServer?: CopyServerState | undefined
}

/** A step of a live storage migration. */
export interface DiskCopyStep {
  readonly type:
    | 'StartDiskCopy'
    | 'CompleteDiskCopy'
    | 'AbortDiskCopy'
    | 'RevertDiskCopy'
    | 'EndDiskCopy'
}

/** One idempotent change to a VM. */
export type VmAction =
  | { readonly type: 'Define'; readonly xml: string }
  | { readonly type: 'Start' | 'AskToStop' | 'SwitchOff' | 'Undefine' | 'Resume' | 'Forget' }
  | { readonly type: 'Thaw' | 'Unpause' | 'SaveFirmware' }
  /** Powers the VM off, because this node may no longer run it. */
  | { readonly type: 'Abandon'; readonly why: string }
  | DiskStep
  | DiskCopyStep
  | HotplugStep
  /** Starts a live migration to another node, which continues in the background. */
  | { readonly type: 'Depart'; readonly peer: PeerEndpoint; readonly id: string }
  /** Resumes a VM that has migrated to this node. */
  | { readonly type: 'TakeOver' }
  /** Records that the VM is running. */
  | { readonly type: 'NoteStart' }
  /** Records that the VM has exited without a request from the agent. */
  | { readonly type: 'NoteEnd'; readonly why: string; readonly isFailure: boolean }

/** Any step except those of a live storage migration. */
export type DomainAction = Exclude<VmAction, DiskCopyStep>

/** A planner's result: the VM's status, and its next step. */
export interface VmPlan {
  readonly phase: ItemPhase
  readonly state: VmState
  readonly message: string
  /** The node that has taken over the VM. */
  readonly movedTo?: string
  /** The ID of a live migration that has failed. */
  readonly gaveUp?: string
  /** Why the guest is paused, if the step resumes it after an I/O error. */
  readonly diskFault?: DiskFault
  /** Undefined if there is nothing to do now. */
  readonly step?: VmAction
  /** When to plan again even if nothing changes, in epoch milliseconds. */
  readonly nextAt?: number
}
