/** Stores a single sign-on session as a user token, within the session limits. */
import { KeelsonError } from '@keelson/shared/errors'
import type { UserToken } from '@keelson/shared/model'
import { createDraft, oidcProviderOf, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

const MAX_SESSIONS_PER_USER = 32
const MAX_SESSIONS = 10_000

/** At the user's limit: the oldest session but the new one's parent, and those that it started. */
function evicted(own: readonly UserToken[], parentId: string | undefined): UserToken[] {
  if (own.length < MAX_SESSIONS_PER_USER) return []
  const oldest = own
    .filter(({ id }) => id !== parentId)
    .reduce((a, b) => (b.createdAt < a.createdAt ? b : a))
  return [oldest, ...own.filter((one) => one.parentId === oldest.id)]
}

/** Stores a session, within the limits. */
export function decideCreateOidcSession(
  state: StateView,
  { session, stamp }: CommandOf<'CreateOidcSession'>,
): Decision {
  const { id, oidcEpoch, oidcSubject, role, tenant, user } = session
  if (oidcEpoch !== oidcProviderOf(state)?.epoch)
    throw new KeelsonError(
      'UNAUTHENTICATED',
      'the single sign-on settings have changed; sign in again',
    )
  if (tenant !== undefined) requireFound(state.table('tenant').get(tenant), 'tenant', tenant)
  const all = [...state.userTokens.values()].filter((one) => one.oidcEpoch === oidcEpoch)
  const own = all.filter((one) => one.oidcSubject === oidcSubject)
  const ending = evicted(own, session.parentId)
  if (all.length - ending.length >= MAX_SESSIONS)
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `the cluster has reached its limit of ${MAX_SESSIONS} single sign-on sessions`,
      { details: ['try again later, or ask an administrator to shorten the session lifetime'] },
    )
  const draft = createDraft(state, stamp)
  for (const old of ending) draft.remove('userToken', old.id)
  draft.put('userToken', id, { ...session, createdAt: stamp.now })
  const scope = tenant === undefined ? '' : ` of tenant ${tenant}`
  draft.event('Normal', 'UserSignedIn', `userToken/${id}`, `${user} as ${role}${scope}`)
  return draft.decision({ name: id })
}
