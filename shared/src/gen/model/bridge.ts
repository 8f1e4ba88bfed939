// Made of keelson/v1/bridge.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Open vSwitch datapath type. */
export type BridgeDatapath = 'System' | 'Userspace'

/** Lifecycle phase of a bridge. */
export type BridgePhase = 'Pending' | 'Ready' | 'Failed' | 'Deleting'

/** Bonding mode. */
export type BondMode = 'ActiveBackup' | 'BalanceSlb' | 'BalanceTcp'

/** LACP mode of a bond (IEEE 802.1AX). */
export type LacpMode = 'Off' | 'Active' | 'Passive'

/** An Open vSwitch bond. It does not need the kernel's bonding module. */
export interface BridgeBond {
  /** Name, at most 15 characters. */
  readonly name: string
  /** Two or more network devices of the node. */
  readonly links: readonly string[]
  /** Bonding mode. */
  readonly mode: BondMode
  /** LACP mode. */
  readonly lacp: LacpMode
}

/** Desired state of a bridge. */
export interface BridgeSpec {
  /** Node of the bridge. Immutable. */
  readonly node: string
  /** Interfaces to add as ports, such as "eth1". The management interface requires "trial". */
  readonly ports: readonly string[]
  /** Datapath type. */
  readonly datapath: BridgeDatapath
  /** Bonded ports. */
  readonly bonds?: readonly BridgeBond[]
  /**
   * Access VLAN (1 to 4094) by port or bond name; their traffic is untagged. All other ports are
   * trunks.
   */
  readonly accessVlans?: Readonly<Record<string, number>>
  /** MTU of the bridge's interfaces, 1280 to 9216 bytes; unchanged if absent. */
  readonly mtuBytes?: number
  /**
   * Allows moving the management interface into the bridge, with its addresses and routes. The node
   * rolls back unless it reaches a coordinator within a minute.
   */
  readonly trial?: boolean
}

/** Observed state of a bridge. */
export interface BridgeStatus {
  /** Lifecycle phase. */
  readonly phase: BridgePhase
  /** Description of the current problem, if any. */
  readonly message: string
  /**
   * The uplink is down: no port has a carrier or, for the NAT bridge, the interface of the node's
   * default route has none.
   */
  readonly noCarrier?: boolean
  /** This is the NAT bridge, and its node has no IPv4 default route. */
  readonly noDefaultRoute?: boolean
}

/** An Open vSwitch bridge on one node. */
export interface Bridge {
  /** Identity. Names are unique on a node, and are those that Open vSwitch shows. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: BridgeSpec
  /** Observed state. */
  readonly status: BridgeStatus
}
