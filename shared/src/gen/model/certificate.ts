// Made of keelson/v1/certificate.proto by `make gen`.

/** Stage of a CA rotation. */
export type CaStage = 'Stable' | 'Trusting' | 'Reissuing'

/** A CA certificate. */
export interface CaCertificate {
  /** SHA-256 of the public key, in hex. */
  readonly fingerprint: string
  /** Expiry time. */
  readonly expiresAt: number
}

/** A node that has not followed a rotation. */
export interface CaPendingNode {
  /** Node name. */
  readonly name: string
  /** Why it has not followed. */
  readonly reason: string
  /** Whether the node is online, so that it needs no help. */
  readonly progressing: boolean
  /** Whether the node is online. */
  readonly online: boolean
}

/** A user token whose client is not known to trust the new CA. */
export interface CaPendingClient {
  /** Token ID. */
  readonly tokenId: string
  /** User of the token. */
  readonly user: string
  /** What the leader knows from the token's last request. */
  readonly reason: string
}

/** The cluster CA and its rotation. */
export interface CaStatus {
  /** Stage of the rotation. */
  readonly stage: CaStage
  /** The CA of the coordinators' server certificates, which join tokens pin. */
  readonly current: CaCertificate
  /** The CA that will replace it; absent unless a rotation is in progress. */
  readonly next?: CaCertificate
  /** Nodes that have not completed this stage, or that the last rotation left behind. */
  readonly pendingNodes: readonly CaPendingNode[]
  /** Clients that may be unable to connect once the old CA is retired. */
  readonly pendingClients: readonly CaPendingClient[]
  /** Whether a rotation is in progress and no cluster backup has the new CA yet. */
  readonly needsBackup: boolean
  /** Nodes whose certificates are revoked. */
  readonly revokedNodes: readonly string[]
}
