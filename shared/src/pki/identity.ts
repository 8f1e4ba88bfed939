/**
 * The identities of API callers. Agents and coordinators authenticate with a certificate from the
 * cluster CA, and users with a bearer token.
 */

/** What a user may do: `admin` everything, the others read, and `kubernetes` cares for volumes. */
export type Role = 'admin' | 'operator' | 'viewer' | 'kubernetes' | 'fencer'

/** The agent of one node, proved by a client certificate. It may speak only for that node. */
export interface NodeIdentity {
  readonly kind: 'node'
  /** Name of the node, as in `Node.meta.name`. */
  readonly node: string
}

/** Another coordinator of the cluster, authenticated by a client certificate. It copies metrics. */
export interface CoordinatorIdentity {
  readonly kind: 'coordinator'
}

/** A person or a program, proved by a bearer token. */
export interface UserIdentity {
  readonly kind: 'user'
  readonly name: string
  readonly role: Role
  /** Tenant that it is limited to, with those below it; absent if it is not. */
  readonly tenant?: string
}

/** A caller with neither a certificate nor a token. It may only enroll. */
export interface AnonymousIdentity {
  readonly kind: 'anonymous'
}

/** Every caller there is. */
export type Identity = NodeIdentity | CoordinatorIdentity | UserIdentity | AnonymousIdentity
