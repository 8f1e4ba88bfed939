/** Keeps a valid token in each of the Secrets that the chart creates empty. */
import { Role } from '@keelson/shared/api'
import type { Services } from '@keelson/shared/client'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type ApiServer, type KubeObject, SECRETS } from '../api-server/index.ts'

const ACCESS_SECRET = 'keelson-csi/keelson-access'
const JOIN_TOKEN_SECONDS = 24 * 3_600

/** A Secret, and how its token is managed. */
export interface TokenSecret {
  /** "namespace/name". */
  readonly key: string
  /** IDs of the tokens that need no replacement yet. */
  validIds(): Promise<readonly string[]>
  /** Creates a token, and returns the Secret's content. */
  issue(): Promise<{ readonly token: string }>
  revoke(id: string): Promise<unknown>
}

/** The layer's credentials and the agents' join token, which is replaced at half its lifetime. */
export function tokenSecrets(
  cluster: Services['cluster'],
  authorityPem: string,
  now: number,
): readonly TokenSecret[] {
  const access: TokenSecret = {
    key: ACCESS_SECRET,
    validIds: async () => (await cluster.listUserTokens({})).userTokens.map(({ id }) => id),
    async issue() {
      const user = { user: 'kubernetes', role: Role.ROLE_KUBERNETES }
      return { token: (await cluster.createUserToken(user)).token, 'ca.pem': authorityPem }
    },
    revoke: (id) => cluster.deleteUserToken({ id }),
  }

  const join: TokenSecret = {
    key: 'keelson-agent/keelson-join-token',
    async validIds() {
      const { joinTokens } = await cluster.listJoinTokens({})
      const neededUntil = now + (JOIN_TOKEN_SECONDS * 1_000) / 2
      return joinTokens
        .filter(({ expiresAt }) => Number(expiresAt) > neededUntil)
        .map(({ id }) => id)
    },
    async issue() {
      const { token } = await cluster.createJoinToken({ validForSeconds: JOIN_TOKEN_SECONDS })
      return { token }
    },
    revoke: (id) => cluster.deleteJoinToken({ id }),
  }

  return [access, join]
}

/** Returns whether it stored a new token. Several processes may call it at once. */
export async function refreshSecret(
  api: Pick<ApiServer, 'get' | 'patch'>,
  { issue, key, revoke, validIds }: TokenSecret,
): Promise<boolean> {
  const secret = await api.get<KubeObject & { data?: { token?: string } }>(SECRETS, key)
  if (!secret) {
    throw new KeelsonError('NOT_FOUND', `Secret ${key} is missing; helm upgrade recreates it`)
  }

  const stored = Buffer.from(secret.data?.token ?? '', 'base64').toString()
  if ((await validIds()).includes(idOf(stored))) return false

  const stringData = await issue()
  const metadata = { resourceVersion: secret.metadata.resourceVersion }
  try {
    await api.patch(SECRETS, key, { metadata, stringData })
    return true
  } catch (error) {
    await revoke(idOf(stringData.token))
    if (isCode(error, 'ABORTED')) return false
    throw error
  }
}

/** Keeps the layer's CA certificates current. Returns whether it changed them. */
export async function refreshCaBundle(
  api: Pick<ApiServer, 'get' | 'patch'>,
  cluster: Pick<Services['cluster'], 'getCaBundle'>,
): Promise<boolean> {
  // The Secret is read first, so that an older bundle cannot overwrite a newer one.
  const secret = await api.get<KubeObject & { data?: Record<string, string> }>(
    SECRETS,
    ACCESS_SECRET,
  )
  if (!secret) return false

  try {
    const { bundlePem } = await cluster.getCaBundle({})
    if (secret.data?.['ca.pem'] === btoa(bundlePem)) return false

    const metadata = { resourceVersion: secret.metadata.resourceVersion }
    await api.patch(SECRETS, ACCESS_SECRET, { metadata, stringData: { 'ca.pem': bundlePem } })
    return true
  } catch (error) {
    // Another sidecar was faster.
    if (isCode(error, 'ABORTED')) return false
    throw error
  }
}

/** Both kinds of token have their public ID in the second field. */
function idOf(token: string): string {
  return token.split('.')[1] ?? ''
}
