/** The type of one planned change to an Open vSwitch bridge. */
import type { BridgeSpec, Datapath, PortSpec } from './spec.ts'

export type BridgeStep =
  | { readonly type: 'Make'; readonly uid: string; readonly spec: BridgeSpec }
  | {
      readonly type: 'Change'
      readonly uid: string
      /** Absent if the bridge already has the desired datapath. */
      readonly datapath?: Datapath
      /** Ports to create, correct, or mark as owned by Keelson. */
      readonly set: readonly PortSpec[]
      /** Names of ports. */
      readonly remove: readonly string[]
      /** The link that leads to the coordinator may be among the new ones. */
      readonly trial?: true
    }
  | {
      /** Moves the node's addresses to the bridge again. */
      readonly type: 'Enter'
      readonly uid: string
      readonly port: PortSpec
    }
  /** Gives the link that leads to the coordinator its own again, and lets go of it. */
  | { readonly type: 'Leave'; readonly uid: string }
  | { readonly type: 'SwitchOn'; readonly links: readonly string[] }
  | { readonly type: 'Remove'; readonly uid: string }
