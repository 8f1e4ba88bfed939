/** Authorization checks by caller type. Every API handler calls one of them. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import { mayCall, rolesFor } from './roles.ts'

/**
 * Returns the actor for events, such as "user/ada". Raises PERMISSION_DENIED unless the caller is
 * an admin or has a role that may call this method (`roles.ts`).
 */
export function requireWriteAccess({ identity, method }: CallContext): string {
  const name = rpcMethodName(method)
  if (identity.kind === 'user' && mayCall(identity.role, name)) return `user/${identity.name}`
  return refuse(identity, method, `the role ${rolesFor(name).join(' or ')}`)
}

/** Lets any user read. */
export function requireReadAccess({ identity, method }: CallContext): void {
  if (identity.kind !== 'user') refuse(identity, method, 'a user token')
}

/** Returns the node name of the calling agent. */
export function requireAgentCaller({ identity, method }: CallContext): string {
  if (identity.kind === 'node') return identity.node
  return refuse(identity, method, 'a valid node certificate issued by this cluster')
}

/** Admits only coordinators of this cluster. */
export function requireCoordinatorCaller({ identity, method }: CallContext): void {
  if (identity.kind !== 'coordinator') refuse(identity, method, "a coordinator's certificate")
}

/** "CreateVolume", from "/keelson.v1.VolumeService/CreateVolume". */
export function rpcMethodName(method: string): string {
  return method.slice(method.lastIndexOf('/') + 1)
}

function refuse(identity: CallContext['identity'], method: string, needed: string): never {
  const name = rpcMethodName(method)
  if (identity.kind === 'anonymous') {
    throw new KeelsonError('UNAUTHENTICATED', `${name} needs ${needed}`)
  }

  throw new KeelsonError(
    'PERMISSION_DENIED',
    `${whoIs(identity)} may not call ${name}: it needs ${needed}`,
  )
}

function whoIs(identity: Exclude<CallContext['identity'], { readonly kind: 'anonymous' }>): string {
  if (identity.kind === 'coordinator') return 'a coordinator'

  const { kind } = identity
  return kind === 'user' ? `${identity.role} "${identity.name}"` : `node "${identity.node}"`
}
