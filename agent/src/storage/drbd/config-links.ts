/**
 * Repairs the symlinks in /run/drbd by which drbdadm finds each resource's configuration file. The
 * kernel runs drbdadm before a resync, and drops the connection if that file does not define the
 * resource.
 */
import { readlink, rename, rm, symlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { ifExists } from '../pools/index.ts'
import { BATCH_FILE, type ConfigFiles } from './config-files.ts'

/**
 * Repoints the symlinks by which drbdadm finds a resource's configuration, from the shared batch
 * file to the resource's own file. Resources that are brought up together use the batch file, but
 * the next batch overwrites it, and drbdadm would then no longer find this resource.
 */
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
