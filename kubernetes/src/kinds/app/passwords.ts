/**
 * Passwords that were made for an app. They are kept in a Secret of their own before anything has
 * them, so that they are made once: also when the Secret that users see is deleted.
 */
import type { Rendered } from '@keelson/shared/apps'
import { type KubeObject, type OwnerReference, SECRETS } from '../../api-server/index.ts'
import type { World } from '../world.ts'

type Passwords = Rendered['passwords']
type Secret = KubeObject & { readonly data?: Readonly<Record<string, string>> }

/** Passwords of one app, and where they are kept. */
export interface Keepsake {
  readonly known: Passwords
  /** Keeps those that are new. ABORTED if somebody else did meanwhile. */
  keep(all: Passwords, owner: OwnerReference): Promise<void>
}

/** Reads what was made for an app; raises whatever keeps the API server from answering. */
export async function passwordsOf(
  { api }: Pick<World, 'api'>,
  namespace: string,
  app: string,
): Promise<Keepsake> {
  const name = `${app}.passwords`
  const [kept, credentials] = await Promise.all(
    [name, `${app}-credentials`].map((one) => api.get<Secret>(SECRETS, `${namespace}/${one}`)),
  )
  // Whoever comes from Cozystack has them in the Secret for users.
  const known = { ...decoded(credentials), ...decoded(kept) }
  return {
    known,
    async keep(all, owner) {
      const fresh = Object.entries(all).filter(([key]) => decoded(kept)[key] === undefined)
      if (fresh.length === 0) return
      const data = Object.fromEntries(
        fresh.map(([key, text]) => [key, Buffer.from(text).toString('base64')]),
      )
      const { resourceVersion } = kept?.metadata ?? {}
      if (kept)
        await api.patch(SECRETS, `${namespace}/${name}`, { metadata: { resourceVersion }, data })
      else
        await api.create(SECRETS, {
          metadata: { name, namespace, ownerReferences: [owner] },
          data,
        })
    },
  }
}

function decoded(secret: Secret | undefined): Passwords {
  return Object.fromEntries(
    Object.entries(secret?.data ?? {}).map(([key, text]) => [
      key,
      Buffer.from(text, 'base64').toString(),
    ]),
  )
}
