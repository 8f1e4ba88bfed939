/**
 * The ClusterService methods for browser sign-in and the caller's identity. A sign-in code exists
 * only in this coordinator's memory. It is exchanged for a session token, which ends with the token
 * that requested the code.
 */

import type { ClusterServiceService } from '@keelson/shared/api'
import { roleCodec, userTokenCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { bearerToken, type CallContext, type ServiceHandlers } from '@keelson/shared/grpc'
import { expiredSessionCookie, sessionCookie } from '@keelson/shared/http'
import type { UserToken } from '@keelson/shared/model'
import { createUserToken, parseUserToken, type UserIdentity } from '@keelson/shared/pki'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { Command } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { isRead } from '../roles.ts'
import { readOnlyError } from '../tenancy/index.ts'
import { RULES } from '../tenancy/rules.ts'
import type { CurrentTerm, Term } from '../term.ts'

/** What signing in needs. */
export interface SignInOptions {
  readonly current: CurrentTerm
  readonly clock: Clock
  readonly rng: Rng
  /** The user behind a token; raises UNAUTHENTICATED. */
  readonly userOf: (token: string) => UserIdentity
  /** Names of the methods that a user may call. */
  readonly methodsOf: (user: UserIdentity) => readonly string[]
}

type SignInHandlers = Pick<
  ServiceHandlers<typeof ClusterServiceService>,
  'getIdentity' | 'createSignInCode' | 'signIn' | 'signOut'
>

const CODE_MS = 60_000
const CODE_BYTES = 32
/** Unused codes per token. */
const MAX_CODES = 32
const SESSION_MS = 12 * 3_600_000

/** The handlers of ClusterService for browsers. */
export function signInHandlers(options: SignInOptions): SignInHandlers {
  const { clock, current, methodsOf, rng, userOf } = options
  const codes = new Map<string, { readonly token: string; readonly expiresAt: number }>()

  function forgetOld(): void {
    for (const [code, { expiresAt }] of codes) {
      if (expiresAt <= clock.now()) codes.delete(code)
    }
  }

  /** A code works once, also when what follows fails. */
  function takeCode(code: string): string {
    forgetOld()
    const found = codes.get(code)
    codes.delete(code)
    if (found) return found.token
    throw new KeelsonError(
      'UNAUTHENTICATED',
      'the sign-in link has expired or was already used; run: keelson console',
    )
  }

  /** The record of a token that may start a browser session. */
  function parentOf(token: string): UserToken {
    userOf(token)
    const record = current().pipeline.state.userTokens.get(parseUserToken(token).id)!
    if (record.parentId === undefined) return record
    throw new KeelsonError('PERMISSION_DENIED', 'a browser session cannot start another session', {
      details: ['sign in with a user token, or run: keelson console'],
    })
  }

  return {
    async getIdentity(_request, context) {
      const user = userIn(context)
      const { name, role, tenant } = user
      const { pipeline, whole = pipeline.state } = current(context)
      const token = whole.userTokens.get(tokenIn(context).split('.')[1] ?? '')
      return {
        user: name,
        role: roleCodec.write(role),
        tenant,
        ...currentRights(whole, tenant, methodsOf(user)),
        userToken: token && userTokenCodec.write(token),
      }
    },

    async createSignInCode(_request, context) {
      requireReadAccess(context)
      const token = tokenIn(context)
      const { id } = parentOf(token)
      forgetOld()

      if ([...codes.values()].filter((one) => one.token === token).length >= MAX_CODES) {
        throw new KeelsonError(
          'RESOURCE_EXHAUSTED',
          `token ${id} has ${MAX_CODES} unused sign-in codes; use one, or wait a minute`,
        )
      }

      const code = rng.hex(CODE_BYTES)
      const expiresAt = clock.now() + CODE_MS
      codes.set(code, { token, expiresAt })
      return { code, expiresAt: new Date(expiresAt) }
    },

    async signIn({ code, token }, context) {
      const term = current()
      const parent = parentOf(code === '' ? token : takeCode(code))
      const now = clock.now()
      const expiresAt = Math.min(now + SESSION_MS, parent.expiresAt ?? Infinity)
      const issued = createUserToken(rng)
      const session = {
        ...parent,
        id: issued.id,
        secretSha256: issued.secretHash,
        expiresAt,
        parentId: parent.id,
      }

      await term.pipeline.submit(sessionCommand(term, session))

      const seconds = Math.ceil((expiresAt - now) / 1_000)
      keepInBrowser(context, term, issued.text, seconds)
      return { expiresAt: new Date(expiresAt) }
    },

    async signOut(_request, context) {
      const { name } = userIn(context)
      const term = current()
      const { id } = parseUserToken(tokenIn(context))
      context.tell('set-cookie', expiredSessionCookie(cookieClusterId(term)))

      const { admission, pipeline } = term
      await pipeline.submit(admission.plain('DeleteUserToken', `user/${name}`, { id }))
      return {}
    },
  }
}

function sessionCommand({ admission }: Term, session: UserToken): Command {
  const actor = `user/${session.user}`
  return session.oidcEpoch === undefined
    ? admission.plain('CreateUserToken', actor, session)
    : admission.plain('CreateOidcSession', actor, { session })
}

function tokenIn(context: CallContext): string {
  return bearerToken(context.header('authorization')) ?? ''
}

function userIn(context: CallContext): UserIdentity {
  requireReadAccess(context)
  return context.identity as UserIdentity
}

/** Answers with the cookie of a session. */
export function keepInBrowser(
  context: CallContext,
  term: Term,
  token: string,
  seconds: number,
): void {
  const header = (name: string): string | undefined => context.header(name)
  context.tell('set-cookie', sessionCookie(header, cookieClusterId(term), token, seconds))
}

/** The ID that names the session cookie. */
function cookieClusterId({ pipeline }: Term): string {
  return pipeline.state.cluster.get('info')?.clusterId ?? ''
}

/** A tenant that is suspended or being deleted can only read, sign in and sign out. */
function currentRights(
  state: StateView,
  tenant: string | undefined,
  methods: readonly string[],
): { readonly methods: string[]; readonly readOnlyReason: string | undefined } {
  const readOnlyReason = tenant === undefined ? undefined : readOnlyError(state, tenant)?.message
  const allowed = methods.filter((one) => !readOnlyReason || isRead(one) || RULES[one] === 'open')
  return { methods: allowed, readOnlyReason }
}
