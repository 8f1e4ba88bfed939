/**
 * Handles the list-valued flags of update commands: omitting one keeps the list, values replace it,
 * and `none` empties it.
 */

/** The values of such a flag. */
export type ListChange<T> = readonly (T | 'none')[]

/** The same parser, which also accepts `none`. */
export function orNone<T>(parse: (text: string) => T): (text: string) => T | 'none' {
  return (text) => (text === 'none' ? text : parse(text))
}

/** The list after the change. */
export function changedList<T>(given: ListChange<T>, before: readonly T[] = []): T[] {
  return given.length === 0 ? [...before] : given.filter((one): one is T => one !== 'none')
}
