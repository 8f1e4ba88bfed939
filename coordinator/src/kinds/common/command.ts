/**
 * Commands: requests that admission has validated, defaulted and stamped with the time, fresh IDs
 * and actor. The same command on the same state always gives the same writes.
 */
import type {
  Deletions,
  Effects,
  HardwareProfileSpec,
  Move,
  PlacementReport,
  StateDifference,
  TenantResources,
  Volume,
} from '@keelson/shared/model'

import type { PoolLocation } from '../../placement/index.ts'
import type { Stamp, Write } from '../../state/index.ts'

export type { Stamp }

/** The writes of one transaction, and the result for the caller. */
export interface Decision {
  readonly writes: readonly Write[]
  readonly outcome: DecisionOutcome
}

/** Labels of a new resource. */
export type Labels = Readonly<Record<string, string>>

/** The fields of a command that creates a resource from a spec. */
export interface CreateFields<Spec> {
  readonly name: string
  readonly labels: Labels
  readonly spec: Spec
}

/** The same for a tenant-owned resource. */
export interface OwnedCreateFields<Spec> extends CreateFields<Spec> {
  /** Absent for the operator. */
  readonly tenant?: string
}

/** The fields of a command that replaces a spec. */
export interface ReplaceSpecFields<Spec> {
  readonly name: string
  readonly spec: Spec
  /** 0 does not check. */
  readonly expectedResourceVersion: number
}

/** Command fields other than type, time and actor; each kind declares its own in its module. */
// biome-ignore lint/suspicious/noEmptyInterface: the rooms fill it.
export interface Commands {}

/** Everything that can be decided, by type. */
export type Command = { readonly stamp: Stamp; readonly dryRun?: boolean } & {
  readonly [T in keyof Commands]: { readonly type: T } & Commands[T]
}[keyof Commands]

/** A profile of the library that something names. */
export interface AdoptedProfile {
  readonly name: string
  readonly spec: HardwareProfileSpec
  /** A fresh UUID. */
  readonly uid: string
}

/** Places found for a VM when it was looked at together with others. */
export interface VmPlan {
  readonly node: string
  /** Empty if no guarantee asks for one. */
  readonly standbyNode: string
  /** For each new volume the places of its replicas. */
  readonly volumes: readonly (readonly PoolLocation[])[]
}

/** How a node gets empty. */
export interface DrainPlan {
  /** `warning` names the disks of a VM whose copies are not thin. */
  readonly moves: readonly (Move & { readonly warning?: string })[]
  /** What cannot leave. */
  readonly blockers: readonly { readonly subject: string; readonly reason: string }[]
  readonly copiedBytes: number
}

/** The exact plan that the user saw and approved. */
export interface ApprovedPlan extends DrainPlan {
  readonly id: string
}

/** Volumes, grouped by how the loss of a node affects them. */
export interface NodeLossImpact {
  /** No other node has their latest data. */
  readonly lost: readonly string[]
  /** They have one copy less. */
  readonly degraded: readonly string[]
}

/** The workloads of a fenced node, grouped by what happens to them. */
export interface ReleasedWorkloads {
  /** Volumes that others can use. */
  readonly volumes: readonly string[]
  /** Volumes that must wait, because no other node has their latest data. */
  readonly waiting: readonly string[]
  readonly machines: readonly string[]
}

/** A command of one type. */
export type CommandOf<T extends Command['type']> = Extract<Command, { readonly type: T }>

/** One disk of a pool to make. */
export interface DiskPlan {
  /** As asked for. */
  readonly disk: string
  /** Path that stays the same over reboots, as far as the disk has one. */
  readonly path: string
  readonly description: string
  /** 0 if not known. */
  readonly sizeBytes: number
  readonly action: string
  /** Why it cannot be used; empty if it can. */
  readonly problem: string
}

/** The result that a decision returns to the caller. */
export interface DecisionOutcome {
  /** Name or id of the thing. */
  readonly name: string
  /** Operation to watch, if the work goes on. */
  readonly operation?: string
  /** Why it is where it is. */
  readonly report?: PlacementReport
  /** Why a new VM could not live-migrate. */
  readonly migrationWarning?: string
  /** What making a pool does to disks. */
  readonly diskPlans?: readonly DiskPlan[]
  /** The disk task that was sent to the node. */
  readonly diskTask?: string
  /** Volumes that are deleted with a VM, or detached from it. */
  readonly volumes?: readonly string[]
  /** A volume that the operation deletes again, and that may exceed the quota until then. */
  readonly temporaryVolume?: Volume | undefined
  /** What a user's request deletes, now or through its operation. `decide` adds it. */
  readonly deletions?: Deletions
  /** What a user's request does to other resources. `decide` adds it. */
  readonly effects?: Effects
  /** The plan for draining a node or pool. */
  readonly drain?: DrainPlan
  /** The resources lost with a node. */
  readonly losses?: NodeLossImpact
  /** The resources released from a node that is off. */
  readonly released?: ReleasedWorkloads
  /** How the nodes differed from the cluster state. */
  readonly differences?: readonly StateDifference[]
  /** Snapshots of one moment. */
  readonly snapshots?: readonly string[]
  /** What a namespace of Kubernetes may allow. */
  readonly limits?: TenantResources
}
