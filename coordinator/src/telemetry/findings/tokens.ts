/** Reports API tokens that are about to expire, and would lock out a person or a script. */
import type { UserToken } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const NOTICE_MS = 7 * 24 * 3_600_000

/** Tenants' tokens are their own concern, and a short-lived one is meant to end. */
export function expiringTokens(state: StateView, now: number): FindingGroup {
  const tokens = [...state.userTokens.values()].filter(
    ({ oidcSubject, tenant }) => !oidcSubject && !tenant,
  )

  const isDue = ({ createdAt, expiresAt = Number.POSITIVE_INFINITY }: UserToken): boolean =>
    expiresAt > now && expiresAt - now < NOTICE_MS && expiresAt - createdAt > 2 * NOTICE_MS

  const isReplaced = ({ createdAt, role, user }: UserToken): boolean =>
    tokens.some(
      (other) => other.user === user && other.role === role && other.createdAt > createdAt,
    )

  return {
    reason: 'TokenExpires',
    urgency: 'Soon',
    one: 'The API token of {} expires within a week',
    many: '{} API tokens expire within a week',
    command: 'keelson cluster token list',
    cases: tokens
      .filter((token) => isDue(token) && !isReplaced(token))
      .map(({ expiresAt, id, user }) => ({
        subject: `token/${id}`,
        name: user,
        message: `at ${new Date(expiresAt!).toISOString()}; create another, or revoke this one`,
      })),
  }
}
