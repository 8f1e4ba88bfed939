/** `keelson cluster restore`: bring the cluster state back from the nodes' archives or a backup. */

import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { usageError } from '../../../errors/index.ts'
import {
  defineVerb,
  optionalArguments,
  type Session,
  text,
  texts,
  toggle,
  type Verb,
} from '../../../verb/index.ts'
import { newServerFlags } from './new-server.ts'
import { yesFlag } from './prompts.ts'
import { restoreCluster } from './restore-steps.ts'

export const restore: Verb = defineVerb({
  name: 'restore',
  summary: "restore the cluster state from the nodes' archives, or from a backup",
  description:
    'Name the coordinators, witnesses and the nodes that keep the archive; in a small cluster, ' +
    'all servers. The command checks the archives, stops the coordinators, rebuilds etcd if it ' +
    'has no quorum, and rolls the state forward to its last change. VMs keep running. A backup ' +
    'supplies the image files, and the key unless it predates a CA rotation. It is loaded as it ' +
    'is if no node has an archive. Repeat the command to resume it. If no named server has a ' +
    'coordinator, the first one gets one.',
  args: { sources: optionalArguments('SSH addresses, such as ssh://n1, and at most one backup') },
  flags: {
    keyFile: text('file', 'archive key (default: the saved one, or the one in a backup)', {
      complete: 'file',
    }),
    archive: texts('directory', 'copy of the archive of a node without SSH; may be repeated'),
    off: texts('node', 'confirm that a node is powered off or reinstalled; may be repeated'),
    ignoreArchive: texts('node', "do not read this node's damaged archive; may be repeated"),
    follow: text('node', 'node whose history to keep, if the archives have diverged'),
    withoutArchive: toggle('load the backup as it is, and give up the later changes'),
    keepTokens: toggle('keep the tokens of a backup that is loaded as it is'),
    data: text('directory', 'run "keelson-coordinator restore" on this local data directory', {
      complete: 'file',
    }),
    yes: yesFlag,
    ...newServerFlags,
  },
  examples: [
    'cluster restore ssh://n1 ssh://n2 ssh://n3 --dry-run',
    'cluster restore ssh://n1 ssh://n2 ssh://n3 keelson.backup',
    'cluster restore ssh://n1 ssh://n2 --off n3',
  ],
  async run({ args: { sources }, flags, session }) {
    if (flags.data !== undefined) throw launcherBypassed(flags.data, sources)

    const urls = sources.filter((source) => source.startsWith('ssh://'))
    const [backup, another] = sources.filter((source) => !urls.includes(source))
    if (urls.length === 0 || another !== undefined) {
      throw usageError(
        'name the servers as ssh://HOST, and at most one backup',
        'keelson cluster restore ssh://n1 ssh://n2 ssh://n3 [FILE]',
      )
    }

    const { archive, follow, ignoreArchive, off } = flags
    const choosesArchives = [...archive, ...off, ...ignoreArchive].length > 0 || follow
    if (flags.withoutArchive && (backup === undefined || choosesArchives)) {
      throw usageError('--without-archive needs a backup, and takes no flags about archives')
    }

    await restoreCluster(session, {
      ...flags,
      urls,
      backupFile: await localFile(session, backup),
      keyFile: await localFile(session, flags.keyFile),
      archiveDirectories: archive.map((path) => resolve(session.terminal.directory, path)),
      archiveFlags: [
        ...off.flatMap((node) => ['--off', node]),
        ...ignoreArchive.flatMap((node) => ['--ignore-archive', node]),
        ...(follow === undefined ? [] : ['--follow', follow]),
      ],
    })
  },
})

/** The CLI must not import the coordinator's code, so the launcher passes this form to it. */
function launcherBypassed(dataDirectory: string, files: readonly string[]): KeelsonError {
  return new KeelsonError('UNIMPLEMENTED', '--data is a flag of keelson-coordinator', {
    details: [`keelson-coordinator restore --data ${dataDirectory} ${files.join(' ')}`],
  })
}

/** The absolute path of a given file. Raises INVALID_ARGUMENT if it does not exist. */
export async function localFile(
  { terminal }: Session,
  file: string | undefined,
): Promise<string | undefined> {
  const path = file === undefined ? undefined : resolve(terminal.directory, file)
  if (path === undefined || (await exists(path))) return path
  throw usageError(`${path} does not exist`)
}
