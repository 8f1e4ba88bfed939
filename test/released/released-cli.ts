/** Loads the CLI of an earlier release from the Git history. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdir, symlink } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { runCli } from '../../cli/src/app/index.ts'

const ROOT = join(import.meta.dirname, '../..')

/** A source archive or shallow clone lacks the releases. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status === 0
}

/** Unpacks the CLI into an empty directory. */
export async function releasedCli(commit: string, directory: string): Promise<typeof runCli> {
  const archive = join(directory, 'release.tar')
  execFileSync(
    'git',
    ['archive', '-o', archive, commit, 'bundles', 'cli', 'shared', 'package.json'],
    {
      cwd: ROOT,
    },
  )
  execFileSync('tar', ['-xf', archive], { cwd: directory })
  await symlink(join(ROOT, 'node_modules'), join(directory, 'node_modules'))
  await mkdir(join(directory, 'cli/node_modules/@keelson'), { recursive: true })
  await symlink(join(directory, 'shared'), join(directory, 'cli/node_modules/@keelson/shared'))
  return createRequire(import.meta.url)(join(directory, 'cli/src/app/index.ts')).runCli
}
