/** The input and output types of the VM planners. */

import type { ItemPhase } from '@keelson/shared/model'
import type { MigrationOrder, VmState } from '@keelson/shared/node-items'
import type { PeerEndpoint } from '../connection/peers/index.ts'
import type { PeerVerdict } from '../reconcile/index.ts'
import type { CopyServerState } from './copy-servers.ts'
import type { DiskStep } from './disks.ts'
import type { HotplugStep } from './hotplug.ts'
import type { DomainNodeSettings, ObservedDomain } from './libvirt/index.ts'
import type { OutgoingMigrationState } from './migration-state.ts'
import type { VmRunRecord } from './records.ts'
import type { VmSpec } from './spec.ts'

/** The facts that decide whether a VM may run on this node. */
export interface RunPermission {
  /** A coordinator is there, and what is wanted is what it says. */
  readonly isCoordinatorConnected: boolean
  /** The worst verdict from the nodes of the VM's volumes, and the volume that it concerns. */
  readonly peerVerdict: PeerVerdict
  readonly volume: string
  /** One of its volumes that is Secondary on this node. */
  readonly secondary?: string | undefined
  /** One of its volumes whose replica on this node has been replaced. */
  readonly replaced?: string | undefined
  /** Its volumes that need quorum, and since when the node is Primary with quorum on them all. */
  readonly quorumVolumes?: readonly string[]
  readonly heldSince?: number | undefined
  /** The name of a VM that must start first. */
  readonly after?: string | undefined
}

/** Everything that a plan depends on. */
export interface VmPlanInput {
  readonly uid: string
  /** Undefined if it is to go. */
  readonly wanted: VmSpec | undefined
  /** The VM is being removed from all nodes. */
  readonly isDeleted?: boolean | undefined
  /** Limits the grace period of a VM that is being removed. */
  readonly maxStopSeconds?: number | undefined
  /** Undefined if it stays where it is. */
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
  /** Sizes of the volumes' devices, by name; a volume that cannot be used now is not in it. */
  readonly volumes: ReadonlyMap<string, number>
  readonly host: DomainNodeSettings
  /** Undefined where nothing is against it. */
  readonly permission?: RunPermission | undefined
  /** The watchdog's timeout for the VM has run out. */
  readonly isFenced?: boolean
  /** A snapshot wants its file systems still. */
  readonly isHeld?: boolean
  /** Differs when its TPM or UEFI has written; undefined if no volume keeps that. */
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
  /** Migrates the VM to another node, which takes a while. */
  | { readonly type: 'Depart'; readonly peer: PeerEndpoint; readonly id: string }
  /** It has come from one, and goes on here. */
  | { readonly type: 'TakeOver' }
  /** It runs, or has ended by itself; both are written down. */
  | { readonly type: 'NoteStart' }
  | { readonly type: 'NoteEnd'; readonly why: string; readonly isFailure: boolean }

/** A step that is no part of a disk copy. */
export type DomainAction = Exclude<VmAction, DiskCopyStep>

/** What a plan says. */
export interface VmPlan {
  readonly phase: ItemPhase
  readonly state: VmState
  readonly message: string
  /** The node that has taken over the VM. */
  readonly movedTo?: string
  /** The move that has failed, by its id. */
  readonly gaveUp?: string
  /** Undefined if there is nothing to do now. */
  readonly step?: VmAction
  /** When it may need something although nothing has changed; undefined for never. */
  readonly nextAt?: number
}
