/** `keelson cluster restore`: show how to restore the cluster state from a backup. */
import { resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { argument, defineVerb, required, text } from '../../verb/index.ts'

/**
 * `cluster restore`, the only command that needs the coordinator's files instead of a running
 * coordinator. The CLI must not import the coordinator's code, so the launcher passes the command
 * to that program. If the launcher is bypassed, this prints the command to run.
 */
export const restore = defineVerb({
  name: 'restore',
  summary: 'show how to restore the cluster state from a backup',
  description:
    "A restore runs on the coordinator's host while the coordinator is stopped. The previous " +
    'store is kept next to the restored one.',
  args: { file: argument('backup file', 'file') },
  flags: {
    data: required(text('directory', "the coordinator's data directory", { complete: 'file' })),
  },
  examples: ['cluster restore keelson.backup --data .keelson/coordinator'],
  async run({ args, flags, session }) {
    const { directory } = session.terminal
    const file = resolve(directory, args.file)
    const data = resolve(directory, flags.data)
    throw new KeelsonError(
      'UNIMPLEMENTED',
      'backups are restored with keelson-coordinator, not with the CLI',
      {
        details: [
          'stop the coordinator, then run on its host:',
          `  keelson-coordinator restore --data ${data} ${file}`,
        ],
      },
    )
  },
})
