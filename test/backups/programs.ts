/** The programs of the backup tests that Debian does not have. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** The path of SeaweedFS or of a current restic, which the first call installs. */
export async function programPath(name: 'restic' | 'weed'): Promise<string> {
  const { stdout } = await promisify(execFile)(join(import.meta.dirname, 'get-program'), [name])
  return stdout.trim()
}
