// Made of keelson/fencer/v1/fencer.proto by `make gen`.
import { type NodePowerState } from './node.ts'

/** The BMC of one node. */
export interface FencerBmc {
  /** Node name. */
  readonly node: string
  /** An ipmi:// or redfish:// URL. */
  readonly address: string
  /** Whether the node may be fenced automatically. */
  readonly automatic: boolean
  /** How long the node must be Offline before it is fenced. */
  readonly delaySeconds: number
}

/** A fencer and its configuration, without credentials. */
export interface FencerHello {
  /** Name of the fencer. It gets no commands for the node of the same name. */
  readonly name: string
  /** The BMCs for which it has credentials. */
  readonly bmcs: readonly FencerBmc[]
}

/** Verifies a BMC's identity, optionally switches the power, and reads the power state. */
export interface BmcCommand {
  /** Unique within the stream. */
  readonly id: number
  /** Node name. */
  readonly node: string
  /** On or Off; absent to only read the state. */
  readonly switchTo?: NodePowerState
  /** System UUID from the inventory; empty if it is unknown or another node has the same. */
  readonly uuid: string
  /** System serial number, likewise. */
  readonly serial: string
  /** Time after which the fencer must abort the command. */
  readonly timeoutMs: number
}

/** The outcome of a command. */
export interface BmcResult {
  /** ID of the command. */
  readonly id: number
  /** The state that the BMC reported last; Unknown after an error. */
  readonly state: NodePowerState
  /** Why the command failed; empty on success. */
  readonly error: string
}
