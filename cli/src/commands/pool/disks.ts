/** Shows what creating a pool does to each disk, and asks for confirmation before wiping. */
import type { DiskPlan } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { type Column, size } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'

/** Columns of what making a pool does to each disk. */
export const diskColumns: readonly Column<DiskPlan>[] = [
  { title: 'DISK', cell: ({ disk }) => disk },
  { title: 'SIZE', cell: ({ sizeBytes }) => (sizeBytes ? size(sizeBytes) : ''), right: true },
  { title: 'WHAT', cell: ({ description }) => description },
  { title: 'ACTION', cell: ({ action }) => action },
  {
    title: 'PROBLEM',
    cell: ({ problem }) => problem,
    tone: (text) => (text === '-' ? 'plain' : 'bad'),
  },
]

/** Raises FAILED_PRECONDITION with every reason if a disk cannot be used. */
export function checkDisks(pool: string, plans: readonly DiskPlan[]): void {
  const unfit = plans.filter(({ problem }) => problem !== '')
  if (unfit.length === 0) return

  const count = `${unfit.length} of ${plans.length} ${plans.length === 1 ? 'disk' : 'disks'}`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${pool} cannot be created: ${count} cannot be used`,
    {
      details: unfit.map(({ disk, problem }) => `${disk}: ${problem}`),
    },
  )
}

/** Throws INVALID_ARGUMENT if the user cannot be prompted to confirm wiping disks. */
export function requireWipeConfirmable({ terminal }: Session): void {
  if (terminal.ask) return
  throw usageError(
    "--wipe destroys the disks' data and there is no terminal to confirm on; also pass --yes",
    'use --dry-run first to list the disks and their contents',
  )
}

/** Goes on only after the person has typed the pool's name; raises CANCELLED otherwise. */
export async function confirmWipe(
  { terminal }: Session,
  name: string,
  disks: readonly string[],
): Promise<void> {
  const loss = `Everything on ${disks.join(', ')} will be lost.`
  const answer = await terminal.ask?.(`${loss}\nType the pool's name (${name}) to continue: `)
  if (answer?.trim() !== name) {
    throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
  }
}
