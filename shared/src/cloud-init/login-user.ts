/** Detects user data that keeps cloud-init from creating the account that `vm ssh` logs in to. */
import { IMAGE_CATALOG } from '../image-catalog/index.ts'
import { parseCloudConfig } from './user-data.ts'

interface Login {
  readonly loginUser?: string | undefined
  readonly userData: string
}

/** A warning with its remedy; undefined if the account will exist, or if that cannot be told. */
export function findLoginWarning(cloudInit: Login | undefined): string | undefined {
  const { loginUser = '', userData = '' } = cloudInit ?? {}
  // Any other account may be part of the image.
  if (!IMAGE_CATALOG.some((image) => image.loginUser === loginUser)) return undefined

  const { user, users = 'default' } = parseCloudConfig(userData) ?? {}
  const listed = accountNames(users)

  // "user" changes the default account, which is then created even if "users" omits it.
  const defaultName = (typeof user === 'string' ? user : nameOf(user)) || loginUser
  const hasDefault = Boolean(user) || listed.includes('default')
  if (listed.includes(loginUser) || (hasDefault && defaultName === loginUser)) return undefined

  const remedy = 'name your own account with --login-user'
  return hasDefault
    ? `"user" in the user data renames the account "${loginUser}" that vm ssh logs in to; ${remedy}`
    : `"users" in the user data omits "default", so cloud-init does not create the account "${loginUser}" with the VM's SSH keys; add "default", or ${remedy} and give it ssh_authorized_keys`
}

/** cloud-init takes comma-separated names, a mapping by name, or a list of names and accounts. */
function accountNames(users: unknown): readonly string[] {
  if (typeof users === 'string') return users.split(',').map((name) => name.trim())
  if (!Array.isArray(users)) return Object.keys(users ?? {})

  // An account without a name configures the default account.
  return users
    .flat()
    .flatMap((entry) =>
      typeof entry === 'string' ? accountNames(entry) : (nameOf(entry) ?? 'default'),
    )
}

function nameOf(account: unknown): string | undefined {
  const name = (account as { name?: unknown } | null | undefined)?.name
  return typeof name === 'string' ? name : undefined
}
