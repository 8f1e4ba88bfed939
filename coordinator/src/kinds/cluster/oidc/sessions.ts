/** Stores a single sign-on session as a user token, within the session limits. */
import { KeelsonError } from '@keelson/shared/errors'
import type { UserToken } from '@keelson/shared/model'
import {
  createDraft,
  isAllowanceUsed,
  oidcProviderOf,
  type StateView,
  type TenantAllowance,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

const MAX_SESSIONS_PER_USER = 32
const SESSIONS: TenantAllowance = { limit: 10_000, reserved: MAX_SESSIONS_PER_USER }

/**
 * The sessions to end when a user is at the limit: the oldest session that is not the new session's
 * parent, and the sessions that were started from it.
 */
function sessionsToEvict(
  userSessions: readonly UserToken[],
  parentId: string | undefined,
): UserToken[] {
  if (userSessions.length < MAX_SESSIONS_PER_USER) return []

  const oldest = userSessions
    .filter(({ id }) => id !== parentId)
    .reduce((a, b) => (b.createdAt < a.createdAt ? b : a))

  return [oldest, ...userSessions.filter((token) => token.parentId === oldest.id)]
}

/**
 * Throws RESOURCE_EXHAUSTED if the tenant may not have another single sign-on session. A top-level
 * tenant shares one limit with its descendants. Cluster-wide users, whose tenant is empty, share a
 * separate limit.
 */
function requireFreeSession(sessions: readonly UserToken[], tenant = ''): void {
  const sessionCountByTenant = new Map<string, number>()
  for (const { tenant: owner = '' } of sessions) {
    sessionCountByTenant.set(owner, (sessionCountByTenant.get(owner) ?? 0) + 1)
  }

  const isFull =
    tenant === ''
      ? (sessionCountByTenant.get('') ?? 0) >= SESSIONS.limit
      : isAllowanceUsed(sessionCountByTenant, tenant, SESSIONS)
  if (!isFull) return

  const owner = tenant === '' ? 'the cluster' : `tenant "${tenant}"`
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `${owner} has reached its limit of ${SESSIONS.limit} single sign-on sessions`,
    { details: ['try again later, or ask an administrator to shorten the session lifetime'] },
  )
}

/**
 * Stores a single sign-on session as a user token. A user who is at the session limit loses the
 * oldest session. If the tenant is at its limit, the new session is refused.
 */
export function decideCreateOidcSession(
  state: StateView,
  { session, stamp }: CommandOf<'CreateOidcSession'>,
): Decision {
  const { id, oidcEpoch, oidcSubject, role, tenant, user } = session

  // The epoch changes when new settings may revoke access. A sign-in that began under the old
  // settings must not complete.
  if (oidcEpoch !== oidcProviderOf(state)?.epoch) {
    throw new KeelsonError(
      'UNAUTHENTICATED',
      'the single sign-on settings have changed; sign in again',
    )
  }

  if (tenant !== undefined) requireFound(state.table('tenant').get(tenant), 'tenant', tenant)

  const sessions = [...state.userTokens.values()].filter((token) => token.oidcEpoch === oidcEpoch)
  const userSessions = sessions.filter((token) => token.oidcSubject === oidcSubject)
  const evicted = sessionsToEvict(userSessions, session.parentId)
  const remaining = sessions.filter((token) => !evicted.includes(token))
  requireFreeSession(remaining, tenant)

  const draft = createDraft(state, stamp)
  for (const old of evicted) draft.remove('userToken', old.id)
  draft.put('userToken', id, { ...session, createdAt: stamp.now })

  const scope = tenant === undefined ? '' : ` of tenant ${tenant}`
  draft.event('Normal', 'UserSignedIn', `userToken/${id}`, `${user} as ${role}${scope}`)
  return draft.decision({ name: id })
}
