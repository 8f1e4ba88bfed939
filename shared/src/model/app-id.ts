/** Builds and parses the IDs of managed apps, such as "tenant-shop/Postgres/db". */
import { KeelsonError } from '../errors/index.ts'

/** The parts of an app's ID. */
export interface AppPlace {
  readonly namespace: string
  readonly kind: string
  readonly name: string
}

const APP_ID = /^([a-z\d][a-z\d-]{0,62})\/([A-Z][A-Za-z\d]{0,62})\/([a-z\d][a-z\d.-]{0,252})$/

export function appIdOf({ kind, name, namespace }: AppPlace): string {
  return `${namespace}/${kind}/${name}`
}

/** Raises INVALID_ARGUMENT. */
export function parseAppId(id: string): AppPlace {
  const [, namespace, kind, name] = APP_ID.exec(id) ?? []
  if (namespace && kind && name) return { kind, name, namespace }

  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `"${id}" is not an app such as tenant-shop/Postgres/db`,
  )
}

/** A name for an app's backups, such as "postgres-db". */
export function appNamePrefix(id: string): string {
  const { kind, name } = parseAppId(id)
  return `${kind.toLowerCase()}-${name.replaceAll('.', '-')}`
}
