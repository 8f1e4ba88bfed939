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

/** At the user's limit: the oldest session but the new one's parent, and those that it started. */
function evicted(own: readonly UserToken[], parentId: string | undefined): UserToken[] {
  if (own.length < MAX_SESSIONS_PER_USER) return []

  const oldest = own
    .filter(({ id }) => id !== parentId)
    .reduce((a, b) => (b.createdAt < a.createdAt ? b : a))

  return [oldest, ...own.filter((one) => one.parentId === oldest.id)]
}

/** Each top-level tenant has a limit of its own, and so have the users without a tenant. */
function requireFreeSession(sessions: readonly UserToken[], tenant = ''): void {
  const counts = new Map<string, number>()
  for (const { tenant: owner = '' } of sessions) counts.set(owner, (counts.get(owner) ?? 0) + 1)

  const isFull =
    tenant === ''
      ? (counts.get('') ?? 0) >= SESSIONS.limit
      : isAllowanceUsed(counts, tenant, SESSIONS)
  if (!isFull) return

  const owner = tenant === '' ? 'the cluster' : `tenant "${tenant}"`
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `${owner} has reached its limit of ${SESSIONS.limit} single sign-on sessions`,
    { details: ['try again later, or ask an administrator to shorten the session lifetime'] },
  )
}

/** Stores a session, within the limits. */
export function decideCreateOidcSession(
  state: StateView,
  { session, stamp }: CommandOf<'CreateOidcSession'>,
): Decision {
  const { id, oidcEpoch, oidcSubject, role, tenant, user } = session
  if (oidcEpoch !== oidcProviderOf(state)?.epoch) {
    throw new KeelsonError(
      'UNAUTHENTICATED',
      'the single sign-on settings have changed; sign in again',
    )
  }

  if (tenant !== undefined) requireFound(state.table('tenant').get(tenant), 'tenant', tenant)

  const all = [...state.userTokens.values()].filter((one) => one.oidcEpoch === oidcEpoch)
  const own = all.filter((one) => one.oidcSubject === oidcSubject)
  const ending = evicted(own, session.parentId)
  requireFreeSession(
    all.filter((one) => !ending.includes(one)),
    tenant,
  )

  const draft = createDraft(state, stamp)
  for (const old of ending) draft.remove('userToken', old.id)
  draft.put('userToken', id, { ...session, createdAt: stamp.now })

  const scope = tenant === undefined ? '' : ` of tenant ${tenant}`
  draft.event('Normal', 'UserSignedIn', `userToken/${id}`, `${user} as ${role}${scope}`)
  return draft.decision({ name: id })
}
