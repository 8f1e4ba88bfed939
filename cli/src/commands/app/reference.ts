/** Parses the argument that names an app. */
import type { GetAppRequest } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { type Argument, argument } from '../../verb/index.ts'

/** Identifies an app in requests. */
export type AppReference = Pick<GetAppRequest, 'kind' | 'name' | 'namespace'>

/** The argument of every command on one app. */
export const appArgument: Argument<string> = argument(
  'namespace, kind and name, such as tenant-shop/Postgres/db',
)

/** Raises INVALID_ARGUMENT. */
export function parseAppReference(text: string): AppReference {
  const [namespace = '', kind = '', name = '', ...rest] = text.split('/')
  if (name !== '' && rest.length === 0) return { kind, name, namespace }

  throw usageError(
    `invalid app "${text}": expected namespace/kind/name, such as tenant-shop/Postgres/db`,
  )
}
