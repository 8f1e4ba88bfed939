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

/** Builds the command that creates a join token. With 0 `uses`, the uses are unlimited. */
export function createJoinTokenCommand(
  { stamp }: Admission,
  actor: string,
  token: HashedToken,
  request: { readonly validForMs: number; readonly uses: number; readonly node: string },
): CommandOf<'CreateJoinToken'> {
  const isLimitedToOneNode = request.node !== ''
  if (isLimitedToOneNode) checkName('node', request.node)

  const commandStamp = stamp(actor)
  return {
    type: 'CreateJoinToken',
    stamp: commandStamp,
    id: token.id,
    secretSha256: token.secretHash,
    expiresAt: commandStamp.now + request.validForMs,
    node: request.node,
    ...(request.uses > 0 && { uses: request.uses }),
  }
}

/** Builds the command that creates a user token. With 0 `validForMs`, the token never expires. */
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

  const commandStamp = stamp(actor)
  return {
    type: 'CreateUserToken',
    stamp: commandStamp,
    id: token.id,
    secretSha256: token.secretHash,
    user: request.user,
    role: request.role,
    ...owner,
    ...(request.validForMs > 0 && { expiresAt: commandStamp.now + request.validForMs }),
  }
}
