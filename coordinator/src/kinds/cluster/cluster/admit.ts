/** Validates requests for join tokens and user tokens. Their secrets never reach this code. */
import { checkName, type Role } from '@keelson/shared/model'
import { type Admission, admitOwner, type OwnedRequest } from '../../common/admission.ts'
import type { CommandOf } from '../../common/command.ts'
import { refuseInvalid } from '../../common/refuse.ts'

/** The stored part of a new token. */
export interface HashedToken {
  readonly id: string
  readonly secretHash: string
}

/** A token for nodes to join with. */
export function createJoinTokenCommand(
  { stamp }: Admission,
  actor: string,
  token: HashedToken,
  request: { readonly validForMs: number; readonly uses: number; readonly node: string },
): CommandOf<'CreateJoinToken'> {
  if (request.node !== '') checkName('node', request.node)

  const at = stamp(actor)
  return {
    type: 'CreateJoinToken',
    stamp: at,
    id: token.id,
    secretSha256: token.secretHash,
    expiresAt: at.now + request.validForMs,
    node: request.node,
    ...(request.uses > 0 && { uses: request.uses }),
  }
}

/** A token for a user; without a time it is valid for good. */
export function createUserTokenCommand(
  { stamp }: Admission,
  actor: string,
  token: HashedToken,
  request: OwnedRequest & {
    readonly user: string
    readonly role: Role
    readonly validForMs: number
  },
): CommandOf<'CreateUserToken'> {
  checkName('user', request.user)
  const owner = admitOwner(request)
  if ((request.role === 'kubernetes' || request.role === 'fencer') && owner.tenant !== undefined) {
    refuseInvalid(`tenant: the role ${request.role} is cluster-wide; use admin, operator or viewer`)
  }

  const at = stamp(actor)
  return {
    type: 'CreateUserToken',
    stamp: at,
    id: token.id,
    secretSha256: token.secretHash,
    user: request.user,
    role: request.role,
    ...owner,
    ...(request.validForMs > 0 && { expiresAt: at.now + request.validForMs }),
  }
}
