/**
 * Repairs the symlinks in /run/drbd by which drbdadm finds each resource's configuration file. The
 * kernel runs drbdadm before a resync, and drops the connection if that file does not define the
 * resource.
 */
import { readlink, rename, rm, symlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { ifExists } from '../pools/index.ts'
import { BATCH_FILE, type ConfigFiles } from './config-files.ts'

/** Points a resource that came up in a batch to its own file: each batch replaces the last. */
export async function repairConfigLinks(
  files: Pick<ConfigFiles, 'pathOf'>,
  { minor, name }: { readonly minor: number; readonly name: string },
  linkDirectory: string = '/run/drbd',
): Promise<void> {
  for (const file of [`drbd-minor-${minor}.conf`, `drbd-resource-${name}.conf`]) {
    const link = join(linkDirectory, file)
    const target = await ifExists(readlink(link))
    if (target === undefined || basename(target) !== BATCH_FILE) continue

    const draft = `${link}.new`
    await rm(draft, { force: true })
    await symlink(files.pathOf(name), draft)
    await rename(draft, link)
  }
}
