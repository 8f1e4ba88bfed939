/** Defines a VM as it is stored, with the fields that are not in the API. */

import type { HostReservation, VirtualMachine } from '@keelson/shared/model'
import type { VmBinding, VmLayout } from '@keelson/shared/node-items'
import type { BootChange } from './boot-change.ts'
import type { DiskImport } from './disk-import.ts'

/** The CPU of the guest that started at `startedAt`. */
export interface GuestCpu {
  readonly startedAt: number
  /** What the target of a live migration must offer, in libvirt's names. */
  readonly features: readonly string[]
  /** Nodes whose libvirt has refused this CPU. Each refusal holds until its node reboots. */
  readonly refusals: readonly {
    readonly node: string
    readonly bootId: string
    readonly message: string
  }[]
}

/** Capacity on a node that a VM has yet to reach. */
export interface ReservedCompute {
  readonly node: string
  readonly reserved: HostReservation
}

/** Space in a pool for a replica that does not exist yet. */
export interface ReservedSpace {
  readonly volume: string
  readonly node: string
  readonly pool: string
  readonly sizeBytes: number
  /** The physical space that its data will take. */
  readonly copyBytes: number
}

/** Where the disks of a new clone have to move before it can be placed. */
export interface Relocation extends ReservedCompute {
  readonly replicas: readonly {
    readonly volume: string
    readonly node: string
    readonly pool: string
  }[]
  /** For the moves that have not started. */
  readonly reservedSpace?: readonly ReservedSpace[]
  /** The operations of the moves so far. */
  readonly moves: readonly string[]
  /** Why a move could not start. */
  readonly failure?: string
  /** The source's pools, if the clone fits there too. It returns there if a move fails. */
  readonly fallback?: Relocation
}

/** A VM as it is stored. */
export interface VmRecord extends VirtualMachine {
  /** Only 0.5.0 wrote these two, after a restore; see `hasUnfinishedRestore`. */
  readonly recovery?: string
  readonly foundGuest?: object
  /** The fields of the spec that got a default when the VM was created. */
  readonly defaulted?: readonly string[]
  /** The grace period of a requested stop or restart, and the run of the guest that it ends. */
  readonly stopGrace?: {
    readonly seconds: number
    readonly starts: number
    readonly startedAt: number
  }
  /** Where the guest finds its devices, as its node last reported. */
  readonly deviceAddresses?: Omit<VmLayout, 'machineType'>
  /** What its running guest is tied to. It differs from the reservation until the next start. */
  readonly binding?: VmBinding & { readonly node: string }
  readonly guestCpu?: GuestCpu
  /** Set while its migration is still moving disks or replicas to the target. */
  readonly diskMoves?: {
    readonly bandwidthBytesPerSecond: number
    /** The volumes, each with the node whose replica moves. Absent for all single replicas. */
    readonly sources?: readonly { readonly volume: string; readonly node: string }[]
    /** The guest may restart on the target afterward. */
    readonly allowsRestart?: boolean
    /** For the disks that have not started to move. */
    readonly reservedSpace?: readonly ReservedSpace[]
    /** The storage migration or replica move that was started last. */
    readonly operation?: string
    /** Why the next one could not start. */
    readonly error?: string
  }
  /** The version of its virtual hardware; absent for version 1. */
  readonly hardwareVersion?: number
  /** How often one of its volumes was rolled back. */
  readonly rollbacks?: number
  readonly bootChange?: BootChange
  readonly relocation?: Relocation
  /** Where it starts once its backup is restored. It also holds its quota meanwhile. */
  readonly pendingStart?: ReservedCompute & { readonly operation: string }
  readonly diskImport?: DiskImport
  /** What its security groups last closed. It applies while the VM is in no group. */
  readonly closed?: ClosedDirections
  /** Set while a VM with a start order is meant to run. */
  readonly startTurn?: StartTurn
}

/** How far a VM has come in the start order. Later VMs wait until it is Up or TimedOut. */
export type StartTurn =
  | { readonly stage: 'Queued'; readonly after: string }
  | { readonly stage: 'Starting'; readonly since: number }
  | { readonly stage: 'Settling' | 'Up'; readonly since: number; readonly guest: GuestIdentity }
  | { readonly stage: 'TimedOut' }

/** Tells a running guest from its successor, and from one that has ended with its node's reboot. */
export interface GuestIdentity {
  readonly node: string
  readonly bootId: string
  readonly startedAt: number
}

/** The directions in which a VM has only the connections that a rule allows. */
export type ClosedDirections = readonly ('Ingress' | 'Egress')[]
