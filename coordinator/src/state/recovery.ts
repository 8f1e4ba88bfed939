/**
 * Defines and queries the internal fields that track recovery from a cluster backup: nodes yet to
 * report, VMs that may not start, and unknown guests. They are not in the API.
 */

import type { HostReservation, Node, Operation, VirtualMachine } from '@keelson/shared/model'
import type { VmBinding, VmLayout } from '@keelson/shared/node-items'
import type { BootChange } from './boot-change.ts'
import type { DiskImport } from './disk-import.ts'
import { createSelection, createTally } from './selections.ts'
import type { ReadonlyTable } from './table.ts'

/** A guest that the restored records do not account for. It is left running. */
export interface UnmanagedVm {
  readonly uid: string
  /** Empty if its node has not saved the name. */
  readonly name: string
  /** Reserved until the guest is deleted. */
  readonly ports: readonly { readonly network: string; readonly addresses: readonly string[] }[]
}

/** A node as it is stored. */
export interface NodeRecord extends Node {
  /** It has not reported its VMs and data since the restore. */
  readonly awaitsReport?: true
  /** Until that report, the IDs of the data that users have deleted since the restore. */
  readonly deletedData?: readonly string[]
  /** IDs of the data that it had at the restore. It is not told to destroy these. Never empty. */
  readonly protectedData?: readonly string[]
  readonly unmanagedVms?: readonly UnmanagedVm[]
  /** Segments of networks that were created after the backup, and still exist on the node. */
  readonly unmanagedSegments?: readonly number[]
}

/** An operation as it is stored. */
export interface OperationRecord extends Operation {
  /** It was running in a restored cluster state, so it may have ended long ago. */
  readonly isRestored?: true
}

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
  /**
   * Set while no node may start it. Unconfirmed: no node has reported it running since the restore.
   * Missing: in addition, its own node no longer has it.
   */
  readonly recovery?: 'Unconfirmed' | 'Missing'
  /** Set while a guest runs that a restore found with other disks or interfaces than its spec. */
  readonly foundGuest?: { readonly startedAt?: number }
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
}

/** The directions in which a VM has only the connections that a rule allows. */
export type ClosedDirections = readonly ('Ingress' | 'Egress')[]

/** Nodes that may be running, and have not reported since the restore. */
export const unreportedNodes = createSelection(
  ({ awaitsReport, status }: NodeRecord) => awaitsReport === true && !status.confirmedOff,
)

/** Nodes that may run VMs which the records do not show. */
export function awaitedNodes(nodes: ReadonlyTable<NodeRecord>): readonly NodeRecord[] {
  return unreportedNodes(nodes).filter(mayRunVms)
}

/** Agents that support VMs have "machine-move" even while libvirt does not answer. */
function mayRunVms({ status }: Node): boolean {
  return status.capabilities.some((one) => one === 'machine' || one === 'machine-move')
}

/** Nodes on which deletions need confirmation. */
export const nodesWithProtectedData = createSelection(
  ({ protectedData }: NodeRecord) => protectedData !== undefined,
)

const awaitedByPhase = createTally((node: NodeRecord) =>
  node.awaitsReport && mayRunVms(node) ? node.status.phase : '',
)

/** Whether a node that counts as online has yet to report. */
export function isReportImminent(nodes: ReadonlyTable<NodeRecord>): boolean {
  return awaitedByPhase(nodes).has('Online')
}

/** VMs that no node may start. */
export const heldVms = createSelection(({ recovery }: VmRecord) => recovery !== undefined)

/** Nodes with guests or networks that have no record. */
export const nodesWithUnmanaged = createSelection(
  ({ unmanagedSegments = [], unmanagedVms = [] }: NodeRecord) =>
    unmanagedSegments.length + unmanagedVms.length > 0,
)

/** The node that runs the unmanaged VM with this uid. */
export function nodeOfUnmanaged(
  nodes: ReadonlyTable<NodeRecord>,
  uid: string,
): NodeRecord | undefined {
  return nodesWithUnmanaged(nodes).find((node) => node.unmanagedVms?.some((vm) => vm.uid === uid))
}
