/** Authenticates users by their tokens. */
import { KeelsonError } from '@keelson/shared/errors'
import { parseUserToken, secretMatches, type UserIdentity } from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import {
  isClusterOnHold,
  isEndedOidcSession,
  oidcProviderOf,
  type StateView,
} from '../state/index.ts'

/** The user behind a token; raises UNAUTHENTICATED if there is none, or none any more. */
export function authenticate({ pipeline }: Term, clock: Clock, text: string): UserIdentity {
  // Made only when needed: every call comes through here, and an error keeps its stack.
  const refused = () =>
    new KeelsonError('UNAUTHENTICATED', 'the token is not known, or has expired', {
      details: adviceWithoutToken(pipeline.state),
    })

  let id: string
  let secret: string
  try {
    ;({ id, secret } = parseUserToken(text))
  } catch {
    throw refused()
  }

  const token = pipeline.state.userTokens.get(id)
  if (!token || !secretMatches(secret, token.secretSha256)) throw refused()
  if (token.expiresAt !== undefined && token.expiresAt <= clock.now()) throw refused()
  if (isEndedOidcSession(pipeline.state, token, clock.now())) throw refused()

  const { parentId, role, tenant, user } = token
  // A coordinator of an older release deletes a token without its browser sessions.
  if (parentId !== undefined && !pipeline.state.userTokens.has(parentId)) throw refused()
  if (tenant === undefined) return { kind: 'user', name: user, role }
  if (!isOfPresentTenant(pipeline.state, tenant, token.createdAt)) throw refused()
  return { kind: 'user', name: user, role, tenant }
}

function adviceWithoutToken(state: StateView): readonly string[] {
  if (state.cluster.get('info')?.rolledBackAt !== undefined && isClusterOnHold(state)) {
    return [
      'the store was rolled back, which makes all tokens invalid; keelson cluster restore undoes that',
      "a new admin token is in the leader's --cli-context file, such as /var/lib/keelson/config.yaml",
    ]
  }

  return oidcProviderOf(state) ? ['to sign in, run: keelson login'] : []
}

/** A token ends with its tenant: one of the same name that is made later is another's. */
function isOfPresentTenant(state: StateView, tenant: string, createdAt: number): boolean {
  const record = state.table('tenant').get(tenant)
  return record !== undefined && record.meta.createdAt <= createdAt
}

/** The same for cluster-wide data: PERMISSION_DENIED for a tenant's token. */
export function authenticateClusterWide(term: Term, clock: Clock, text: string): void {
  const { name, tenant } = authenticate(term, clock, text)
  if (tenant !== undefined) {
    throw new KeelsonError(
      'PERMISSION_DENIED',
      `the token of "${name}" is limited to tenant "${tenant}", but this request needs a cluster-wide token`,
    )
  }
}
