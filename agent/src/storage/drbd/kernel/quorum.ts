/** Reads quorum directly from the kernel, for a process that has no DRBD driver. */
import type { CommandRunner } from '@keelson/shared/exec'
import { createDrbdTools } from '../tools.ts'
import { parseEvent } from './events.ts'

/** The names of the resources that are up and have no quorum. Throws if `drbdsetup` fails. */
export async function readResourcesWithoutQuorum(
  runner: CommandRunner,
): Promise<ReadonlySet<string>> {
  const output = await createDrbdTools(runner).setup(['events2', '--now'])

  const names = output.split('\n').flatMap((line) => {
    const event = parseEvent(line)
    return event?.kind === 'exists' && event.fields.quorum === 'no' ? event.resource : []
  })

  return new Set(names)
}
