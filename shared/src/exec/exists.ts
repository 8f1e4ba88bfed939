/** Checks whether a path exists. */
import { access } from 'node:fs/promises'

/** Whether a path exists. Follows symbolic links. */
export function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}
