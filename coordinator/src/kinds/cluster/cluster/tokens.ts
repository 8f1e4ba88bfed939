/** Initializes the cluster, and creates and revokes tokens. */
import { KeelsonError } from '@keelson/shared/errors'
import type { UserToken } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { requireTenant } from '../tenant/tenant.ts'

/** Stores the cluster ID and CA in an empty store. Does nothing if the store is initialized. */
export function decideInitializeCluster(
  state: StateView,
  command: CommandOf<'InitializeCluster'>,
): Decision {
  const { clusterId, authority, stamp } = command
  const draft = createDraft(state, stamp)
  const existing = state.cluster.get('info')
  if (existing) return draft.decision({ name: existing.clusterId })

  draft.put('cluster', 'info', { clusterId, createdAt: stamp.now, tenantLanAccess: '' })
  draft.put('authority', 'ca', authority)
  draft.event('Normal', 'ClusterCreated', 'cluster/info', `cluster ${clusterId}`)
  return draft.decision({ name: clusterId })
}

/** Creates a join token. The command has only the hash of the secret. */
export function decideCreateJoinToken(
  state: StateView,
  command: CommandOf<'CreateJoinToken'>,
): Decision {
  const { id, secretSha256, expiresAt, uses, node, stamp } = command
  const draft = createDraft(state, stamp)
  draft.put('joinToken', id, {
    id,
    secretSha256,
    expiresAt,
    node,
    ...(uses !== undefined && { usesLeft: uses }),
  })
  draft.event('Normal', 'JoinTokenCreated', `joinToken/${id}`, `for ${node || 'any node'}`)
  return draft.decision({ name: id })
}

/** Revokes a join token; nodes that joined with it stay. */
export function decideDeleteJoinToken(
  state: StateView,
  command: CommandOf<'DeleteJoinToken'>,
): Decision {
  requireFound(state.joinTokens.get(command.id), 'join token', command.id)
  const draft = createDraft(state, command.stamp)
  draft.remove('joinToken', command.id)
  draft.event('Normal', 'JoinTokenDeleted', `joinToken/${command.id}`, 'revoked')
  return draft.decision({ name: command.id })
}

/** The maximum browser sessions per token. A further session ends the oldest. */
const MAX_SESSIONS = 32

/** The browser sessions that a token has started, newest first. */
function sessionsOf(state: StateView, id: string): readonly UserToken[] {
  return [...state.userTokens.values()]
    .filter(({ parentId }) => parentId === id)
    .sort((a, b) => b.createdAt - a.createdAt || (a.id < b.id ? -1 : 1))
}

/** Creates a user token. The command has only the hash of the secret. */
export function decideCreateUserToken(
  state: StateView,
  command: CommandOf<'CreateUserToken'>,
): Decision {
  const { id, secretSha256, user, role, expiresAt, parentId, stamp, tenant } = command
  if (tenant !== undefined) requireTenant(state, tenant)

  const draft = createDraft(state, stamp)

  // A token with a parent is a browser session. End the parent's oldest sessions, so that the new
  // session stays within the limit.
  if (parentId !== undefined) {
    const sessionsNewestFirst = sessionsOf(state, parentId)
    for (const oldest of sessionsNewestFirst.slice(MAX_SESSIONS - 1)) {
      draft.remove('userToken', oldest.id)
    }
  }

  draft.put('userToken', id, {
    id,
    secretSha256,
    user,
    role,
    createdAt: stamp.now,
    ...(expiresAt !== undefined && { expiresAt }),
    ...(tenant !== undefined && { tenant }),
    ...(parentId !== undefined && { parentId }),
  })

  const scope = tenant === undefined ? '' : `, limited to tenant ${tenant}`
  draft.event('Normal', 'UserTokenCreated', `userToken/${id}`, `${role} token for ${user}${scope}`)
  return draft.decision({ name: id })
}

/** A token that expires sooner does not count as a remaining admin token. */
const MIN_ADMIN_VALIDITY_MS = 24 * 3600 * 1000

/** Whether this is a cluster-wide admin token, and not a browser or single sign-on session. */
function isClusterAdminToken({ oidcEpoch, parentId, role, tenant }: UserToken): boolean {
  const isSession = parentId !== undefined || oidcEpoch !== undefined
  return role === 'admin' && tenant === undefined && !isSession
}

/** Revokes a user token and its sessions. The last cluster-wide admin token cannot be revoked. */
export function decideDeleteUserToken(
  state: StateView,
  command: CommandOf<'DeleteUserToken'>,
): Decision {
  const token = requireFound(state.userTokens.get(command.id), 'user token', command.id)
  const { now } = command.stamp

  const isValidAdminTokenAt = (candidate: UserToken, time: number) =>
    isClusterAdminToken(candidate) && (candidate.expiresAt ?? Infinity) > time

  const others = [...state.userTokens.values()].filter((other) => other !== token)

  // Another admin token counts only if it is not about to expire.
  const isLastAdminToken =
    isValidAdminTokenAt(token, now) &&
    !others.some((other) => isValidAdminTokenAt(other, now + MIN_ADMIN_VALIDITY_MS))
  if (isLastAdminToken) {
    throw new KeelsonError('FAILED_PRECONDITION', `token ${command.id} is the last admin token`)
  }

  const draft = createDraft(state, command.stamp)
  for (const { id } of [token, ...sessionsOf(state, token.id)]) draft.remove('userToken', id)
  draft.event('Normal', 'UserTokenDeleted', `userToken/${command.id}`, `of ${token.user} revoked`)
  return draft.decision({ name: command.id })
}
