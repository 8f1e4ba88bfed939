/**
 * Creates world-readable directories, so that unprivileged processes such as QEMU can reach the
 * devices below them.
 */
import { chmod, mkdir } from 'node:fs/promises'
import { dirname } from 'node:path'

/** Creates a directory and its missing parents with mode 0755, regardless of the umask. */
export async function makePublicDirectory(path: string): Promise<void> {
  const topmostCreated = await mkdir(path, { recursive: true })
  if (topmostCreated === undefined) return

  // Walk up from `path`, and stop at the first directory that already existed.
  for (let created = path; created.startsWith(topmostCreated); created = dirname(created)) {
    await chmod(created, 0o755)
  }
}
