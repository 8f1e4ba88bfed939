/**
 * Loads and saves the generated passwords of a managed app. They are stored in a separate Secret
 * before first use, so they are generated once, even if the user-facing Secret is deleted.
 */
import type { Rendered } from '@keelson/shared/apps'
import { type KubeObject, type OwnerReference, SECRETS } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

/** Annotation with the app's users as a JSON list, to notice when one is removed. */
const USERS = 'apps.keelson.io/users'

type Passwords = Rendered['passwords']
type Secret = KubeObject & { readonly data?: Readonly<Record<string, string>> }

/** Passwords of one app, and where they are kept. */
export interface AppPasswords {
  readonly known: Passwords
  readonly users: readonly string[]
  /** Stores the changes. ABORTED on a concurrent change. */
  keep(rendered: Pick<Rendered, 'passwords' | 'users'>, owner: OwnerReference): Promise<void>
}

/** Reads what was made for an app; raises whatever keeps the API server from answering. */
export async function loadAppPasswords(
  { api }: Pick<ControllerContext, 'api'>,
  namespace: string,
  app: string,
): Promise<AppPasswords> {
  const name = secretNameOf(app)
  const [kept, credentials] = await Promise.all(
    [name, `${app}-credentials`].map((one) => api.get<Secret>(SECRETS, `${namespace}/${one}`)),
  )

  // Apps migrated from Cozystack have their passwords in the Secret for users.
  const stored = decoded(kept)
  const storedUsers = kept?.metadata.annotations?.[USERS] ?? '[]'
  return {
    known: { ...decoded(credentials), ...stored },
    users: JSON.parse(storedUsers),
    async keep({ passwords, users }, owner) {
      const fresh = Object.entries(passwords).filter(([key, text]) => stored[key] !== text)
      const annotations = { [USERS]: JSON.stringify(users) }
      if (fresh.length === 0 && annotations[USERS] === storedUsers) return

      const data = encoded(fresh)
      const { resourceVersion } = kept?.metadata ?? {}
      if (kept) {
        await api.patch(SECRETS, `${namespace}/${name}`, {
          metadata: { annotations, resourceVersion },
          data,
        })
      } else {
        await api.create(SECRETS, {
          metadata: { annotations, name, namespace, ownerReferences: [owner] },
          data,
        })
      }
    },
  }
}

/** The Secret with which an app that does not exist yet gets these passwords. */
export function passwordSecret(
  namespace: string,
  app: string,
  { passwords, users }: Pick<Rendered, 'passwords' | 'users'>,
): Secret {
  const annotations = { [USERS]: JSON.stringify(users) }
  const data = encoded(Object.entries(passwords))
  return { metadata: { annotations, name: secretNameOf(app), namespace }, data }
}

function secretNameOf(app: string): string {
  return `${app}.passwords`
}

function encoded(passwords: readonly (readonly [string, string])[]): Record<string, string> {
  return Object.fromEntries(
    passwords.map(([key, text]) => [key, Buffer.from(text).toString('base64')]),
  )
}

function decoded(secret: Secret | undefined): Passwords {
  return Object.fromEntries(
    Object.entries(secret?.data ?? {}).map(([key, text]) => [
      key,
      Buffer.from(text, 'base64').toString(),
    ]),
  )
}
