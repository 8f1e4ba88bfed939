/** The ClusterService methods for join tokens and user tokens. */
import type { ClusterServiceService } from '@keelson/shared/api'
import { joinTokenCodec, roleCodec, userTokenCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { JoinToken, UserToken } from '@keelson/shared/model'
import { createJoinToken, createUserToken } from '@keelson/shared/pki'
import type { Clock, Rng } from '@keelson/shared/runtime'
import { createJoinTokenCommand, createUserTokenCommand } from '../../kinds/index.ts'
import { isEndedOidcSession, type ReadonlyTable } from '../../state/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/** What tokens are made with. */
export interface TokenApiOptions {
  readonly current: CurrentTerm
  readonly clock: Clock
  readonly rng: Rng
  /** Of the CA at startup. */
  readonly caFingerprint: string
}

const DEFAULT_JOIN_TOKEN_SECONDS = 3600

/** The handlers of ClusterService for tokens. */
export function tokenHandlers({
  caFingerprint,
  clock,
  current,
  rng,
}: TokenApiOptions): ServiceHandlers<typeof ClusterServiceService> {
  return {
    async createJoinToken({ dryRun = false, ...request }, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { admission, pipeline } = term
      const { rotated } = pipeline.state.authority.get('ca') ?? {}
      const token = createJoinToken(rng, rotated?.fingerprint ?? caFingerprint)
      const validForMs = (request.validForSeconds || DEFAULT_JOIN_TOKEN_SECONDS) * 1000
      const command = createJoinTokenCommand(admission, actor, token, { ...request, validForMs })
      const { record } = await pipeline.submit({ ...command, dryRun })
      return {
        token: dryRun ? '' : token.text,
        joinToken: publicJoinToken(record('joinToken', token.id)!),
      }
    },

    async listJoinTokens(_request, context) {
      requireWriteAccess(context)
      const { pipeline } = current()
      const joinTokens = inOrder(pipeline.state.joinTokens).map(publicJoinToken)
      await pipeline.settled()
      return { joinTokens }
    },

    async deleteJoinToken({ dryRun = false, id }, context) {
      await authorizeMutation(current, context).submit('DeleteJoinToken', { id, dryRun })
      return {}
    },

    async createUserToken({ dryRun = false, ...request }, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { admission, pipeline } = term
      const token = createUserToken(rng)
      const command = createUserTokenCommand(admission, actor, token, {
        user: request.user,
        role: roleCodec.read(request.role, 'role'),
        validForMs: request.validForSeconds * 1000,
        tenant: request.tenant,
      })

      const { record } = await pipeline.submit({ ...command, dryRun })
      return {
        token: dryRun ? '' : token.text,
        userToken: publicUserToken(record('userToken', token.id)!),
      }
    },

    async listUserTokens(_request, context) {
      requireWriteAccess(context)
      const { pipeline } = current()
      const userTokens = inOrder(pipeline.state.userTokens)
        .filter((token) => !isEndedOidcSession(pipeline.state, token, clock.now()))
        .map(publicUserToken)

      await pipeline.settled()
      return { userTokens }
    },

    async deleteUserToken({ dryRun = false, id }, context) {
      await authorizeMutation(current, context).submit('DeleteUserToken', { id, dryRun })
      return {}
    },
  }
}

function inOrder<T>(table: ReadonlyTable<T>): T[] {
  return table.sortedIds().map((id) => table.get(id)!)
}

/** The hash of a secret never leaves the coordinator: the codec has no field for it. */
function publicJoinToken(token: JoinToken) {
  return joinTokenCodec.write(token)
}

function publicUserToken(token: UserToken) {
  return userTokenCodec.write(token)
}
