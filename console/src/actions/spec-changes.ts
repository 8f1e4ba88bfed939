/** Reduces an update to the fields that the user has changed. */
import { sameData } from '@keelson/shared/model'

/** The fields of an update request that replace a part of the spec. */
export interface SpecChanges {
  readonly updateMask: string
  readonly specPatch: object
}

type Fields = Readonly<Record<string, unknown>>

/** Their fields are compared one by one. All others are replaced as a whole. */
const COMPOUND = ['compute', 'quota']

/**
 * The differences between two specs. Without any, it names a field with its current value, because
 * an update needs one.
 */
export function specChanges(before: object, after: object): SpecChanges {
  const [first = ''] = Object.keys(after)
  const changed = changedPaths(before as Fields, after as Fields)
  const paths = changed.length > 0 ? changed : [[first]]

  const specPatch: Record<string, unknown> = {}
  for (const [name = '', part] of paths) {
    const value = (after as Fields)[name]
    specPatch[name] = part
      ? { ...(specPatch[name] as object), [part]: (value as Fields)[part] }
      : value
  }

  return { updateMask: paths.map((path) => path.join('.')).join(), specPatch }
}

function changedPaths(before: Fields, after: Fields): string[][] {
  return Object.keys({ ...before, ...after }).flatMap((name) => {
    const [old, value] = [before[name] ?? undefined, after[name] ?? undefined]
    if (sameData(old, value)) return []
    if (!COMPOUND.includes(name) || !old || !value) return [[name]]

    return changedPaths(old as Fields, value as Fields).map(([part = '']) => [name, part])
  })
}
