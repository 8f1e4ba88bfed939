/** The signed-in user and their permissions, which pages check before offering an action. */
import { type GetIdentityResponse, getIdentity } from '@keelson/shared/web'
import { type QueryResult, useQuery } from './queries.ts'

/** The user. */
export function useIdentity(): QueryResult<GetIdentityResponse> {
  return useQuery(getIdentity, {}, { on: ['tenant'] })
}

/** Why the user may not call a method; undefined if they may. */
export function whyForbidden(
  who: GetIdentityResponse | undefined,
  method: string,
): string | undefined {
  if (!who || who.methods.includes(method)) return undefined
  if (who.readOnlyReason) return `Read-only, because ${who.readOnlyReason}`

  const limit =
    who.tenant === undefined ? `the role ${who.role}` : `a token of tenant ${who.tenant}`

  return `${who.user} has ${limit}, which does not permit this action`
}
