/** Fails the pending and future I/O of a primary, so that its user can close the device. */
import type { DrbdContext } from './context.ts'
import type { ResourceRecord } from './records.ts'

/**
 * DRBD 9 is Secondary afterwards. DRBD 8.4 stays Primary, without a disk, until the device is
 * closed and demoted.
 */
export async function failIo(
  { profile, tools }: Pick<DrbdContext, 'profile' | 'tools'>,
  { minor, name }: Pick<ResourceRecord, 'minor' | 'name'>,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (profile.kind === 'Full') {
    await tools.setup(['secondary', name, '--force=yes'], { signal })
    return
  }

  // With its disk, `resume-io` would acknowledge the frozen writes, which are about to be lost.
  await tools.setup(['detach', String(minor), '--force'], { signal })
  await tools.setup(['resource-options', name, '--on-no-data-accessible=io-error'], { signal })
  await tools.setup(['resume-io', String(minor)], { signal })
}
