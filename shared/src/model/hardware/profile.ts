/**
 * The types of hardware profiles: a server model's expected hardware, pools, bridges and reserved
 * resources.
 */
import type { ObjectMeta, StoragePoolKind } from '../../gen/model/index.ts'

/** The severity of a node's deviation from its profile; `block` prevents new placements on it. */
export type Severity = 'info' | 'warn' | 'block'

/** One value of a fact: a number, a size such as "512GiB", a text with `*`, a truth. */
export type Scalar = number | string | boolean

/** What a fact should be, in full. */
export interface FactExpectation {
  /** This value, or one of these. */
  readonly is?: Scalar | readonly string[]
  /** At least this: a number, a size, or a version. */
  readonly min?: number | string
  /** At most this: a number or a size. */
  readonly max?: number | string
  /** How far a number may be from `is`, in hundredths of it. */
  readonly tolerancePercent?: number
  /** Whether all devices have the same, whatever it is. */
  readonly same?: boolean
  /** `warn` if absent. */
  readonly severity?: Severity
}

/** What facts should be, by their path; a plain value is short for `is`. */
export type FactExpectations = Readonly<
  Record<string, FactExpectation | Scalar | readonly string[]>
>

/** A pool to create on the profile's nodes. */
export interface ProfilePool {
  readonly kind: Exclude<StoragePoolKind, 'FILE' | 'FILE_THIN'>
  /** Role of the disks it is made of. */
  readonly disks: string
  /** 0 or absent leaves it to the coordinator. */
  readonly overcommitPercent?: number
  readonly labels?: Readonly<Record<string, string>>
}

/** An Open vSwitch bridge to create on the profile's nodes. */
export interface ProfileBridge {
  /** Role of the network ports in it. */
  readonly links: string
  readonly labels?: Readonly<Record<string, string>>
}

/** Resources reserved for the host system; the rest is for VMs. */
export interface NodeReserve {
  /** Logical CPUs. */
  readonly cpus: number
  /** A size such as "16GiB". */
  readonly memory: string
}

/** The expected configuration of one type of node. The published schema describes the fields. */
export interface HardwareProfileSpec {
  readonly description?: string
  readonly extends?: string
  readonly disks?: Readonly<Record<string, FactExpectations>>
  readonly links?: Readonly<Record<string, FactExpectations>>
  readonly match?: FactExpectations
  readonly expect?: FactExpectations
  readonly pools?: Readonly<Record<string, ProfilePool>>
  readonly bridges?: Readonly<Record<string, ProfileBridge>>
  readonly labels?: Readonly<Record<string, string>>
  readonly switchLabels?: Readonly<Record<string, string>>
  readonly reserve?: NodeReserve
}

/** A profile as it is stored; the generation counts its versions. */
export interface HardwareProfile {
  readonly meta: ObjectMeta
  readonly spec: HardwareProfileSpec
}

/** Condition of a node with a profile: whether it matches the profile. */
export const CONFORMANT = 'Conformant'

/** Reason of the condition when a deviation keeps new work away. */
export const BLOCKED = 'Blocked'
