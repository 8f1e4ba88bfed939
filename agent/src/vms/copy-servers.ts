/** The interface of the NBD servers that keep the target of a live storage migration thin. */

/** The device that a server writes. */
export interface CopyTarget {
  readonly path: string
  /** No earlier attempt is recorded, so the device still reads as zeros. */
  readonly isNew: boolean
  readonly limitBytes?: number | undefined
}

/** The state of a VM's server. It does not outlive the agent. */
export interface CopyServerState {
  /** Where QEMU may create the overlay for the switch. */
  readonly overlayPath: string
  /** QEMU has disconnected cleanly, and all its writes are durable. */
  readonly isFinished?: boolean
  readonly error?: string
}

/** A node's servers, by the UID of their VM. */
export interface CopyServers {
  /** Replaces the VM's server, and returns the path at which QEMU finds its socket. */
  start(uid: string, target: CopyTarget): Promise<string>
  stateOf(uid: string): CopyServerState | undefined
  /** Returns when the target is closed. */
  stop(uid: string): Promise<void>
  stopAll(): Promise<void>
  removeOverlay(uid: string): Promise<void>
}
