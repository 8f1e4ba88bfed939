// Made of keelson/v1/audit.proto by `make gen`.

/** How a call ended. */
export type AuditOutcome = 'Succeeded' | 'Denied' | 'Failed'

/** One call, or one item of a batch. Entries never change. */
export interface AuditEntry {
  /** Unique position in the log. It increases with every entry, but is not consecutive. */
  readonly sequence: number
  /** When it was recorded. */
  readonly time: number
  /**
   * The caller: "user/<name>", "node/<name>", "coordinator" or "anonymous". Empty in a summary of
   * several callers.
   */
  readonly actor: string
  /** The user's role, such as "admin". */
  readonly role: string
  /** The tenant that the user's token is limited to. */
  readonly tenant: string
  /** Public ID of the token that was presented, even if it was refused. */
  readonly tokenId: string
  /** The client's IP address. */
  readonly address: string
  /** The RPC, such as "DeleteVolume". */
  readonly method: string
  /** Name of the object, such as "shop/data"; empty if the call names none. */
  readonly target: string
  /** Flags, numbers and object names in the request, such as "force=true node=n1". */
  readonly parameters: string
  /** How the call ended. */
  readonly outcome: AuditOutcome
  /** The gRPC status, such as "OK" or "PERMISSION_DENIED". */
  readonly code: string
  /**
   * Set in a summary: the number of calls that were too frequent to record individually. Text
   * fields in which they differ are empty.
   */
  readonly count?: number
}
