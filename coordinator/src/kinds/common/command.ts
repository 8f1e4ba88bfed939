/**
 * A command is what admission makes of a request: validated, defaulted and stamped with everything
 * a decision may not get by itself (time, fresh ids, who asked). Deciding the same command on the
 * same state gives the same writes.
 */
import type {
  HardwareProfileSpec,
  Move,
  PlacementReport,
  TenantResources,
} from '@keelson/shared/model'

import type { Place } from '../../placement/index.ts'
import type { Stamp, Write } from '../../state/index.ts'

export type { Stamp }

/** The writes of one transaction, and the result for the caller. */
export interface Decision {
  readonly writes: readonly Write[]
  readonly outcome: Outcome
}

/** Labels of a new resource. */
export type Labels = Readonly<Record<string, string>>

/** Something new that is little more than a spec. */
export interface Creation<Spec> {
  readonly name: string
  readonly labels: Labels
  readonly spec: Spec
}

/** The same of tenants. */
export interface OwnedCreation<Spec> extends Creation<Spec> {
  /** Absent for the operator. */
  readonly tenant?: string
}

/** The whole new spec of something. */
export interface Replacement<Spec> {
  readonly name: string
  readonly spec: Spec
  /** 0 does not check. */
  readonly expectedResourceVersion: number
}

/** What commands say besides their type, time and actor: each kind declares its own in its room. */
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

/** Places found for a machine when it was looked at together with others. */
export interface MachinePlan {
  readonly node: string
  /** Empty if no guarantee asks for one. */
  readonly standbyNode: string
  /** For each new volume the places of its replicas. */
  readonly volumes: readonly (readonly Place[])[]
}

/** How a host gets empty. */
export interface DrainPlan {
  readonly moves: readonly Move[]
  /** What cannot leave. */
  readonly blockers: readonly { readonly subject: string; readonly reason: string }[]
  readonly copiedBytes: number
}

/** A plan as it was shown to somebody, who wants this one and no other. */
export interface ApprovedPlan extends DrainPlan {
  readonly id: string
}

/** Volumes, by what the loss of a host means to them. */
export interface Losses {
  /** Nobody else has their newest data. */
  readonly lost: readonly string[]
  /** They have one copy less. */
  readonly degraded: readonly string[]
}

/** What was on a host that is off, by what becomes of it. */
export interface Released {
  /** Volumes that others can use. */
  readonly volumes: readonly string[]
  /** Volumes that have to wait: nobody else has their newest data. */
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

/** What a decision says about the thing asked for. */
export interface Outcome {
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
  /** Something to do to a disk that the host was told. */
  readonly diskTask?: string
  /** Volumes that go with a machine. */
  readonly volumes?: readonly string[]
  /** How a host or a pool gets empty. */
  readonly drain?: DrainPlan
  /** What is lost with a host. */
  readonly losses?: Losses
  /** What was on a host that is off. */
  readonly released?: Released
  /** Snapshots of one moment. */
  readonly snapshots?: readonly string[]
  /** What a namespace of Kubernetes may allow. */
  readonly limits?: TenantResources
}
