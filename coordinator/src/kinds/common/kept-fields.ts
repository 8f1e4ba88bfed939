/** Applies the protobuf option `kept_if_omitted` to a requested spec. */
import { CLEARED_BY_EMPTY, KEPT_IF_OMITTED } from '@keelson/shared/model'

type Fields = Readonly<Record<string, unknown>>

/**
 * The requested spec of a resource type such as "VirtualMachine", with the stored values of the
 * kept fields that it omits. An item of a list gets those of the stored item at the same index, so
 * a caller whose lists have such fields must order them alike.
 */
export function withKeptFields<T extends object>(
  type: string,
  requested: T,
  stored: object | undefined,
): T {
  let completed: unknown = requested
  for (const path of KEPT_IF_OMITTED[type] ?? []) {
    completed = keep(
      completed,
      stored,
      path.split('.'),
      CLEARED_BY_EMPTY[type]?.includes(path) ?? false,
    )
  }

  return completed as T
}

function keep(
  requested: unknown,
  stored: unknown,
  path: readonly string[],
  isClearedByEmpty: boolean,
): unknown {
  const [key, ...rest] = path
  if (key === undefined) {
    return isClearedByEmpty && requested === '' ? undefined : (requested ?? stored)
  }

  // Omitting a whole message removes it, with its kept fields.
  if (requested === undefined) return undefined

  if (Array.isArray(requested)) {
    return requested.map((item, index) =>
      keep(item, (stored as unknown[] | undefined)?.[index], path, isClearedByEmpty),
    )
  }

  const { [key]: given, ...others } = requested as Fields
  const value = keep(given, (stored as Fields | undefined)?.[key], rest, isClearedByEmpty)
  return value === undefined ? others : { ...requested, [key]: value }
}
