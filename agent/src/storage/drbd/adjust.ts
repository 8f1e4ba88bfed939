/** Applies a DRBD resource's configuration to the kernel, except for its size. */
import type { DrbdContext } from './context.ts'
import { withoutRemoteReads } from './render.ts'
import { isResumeHeld } from './resume-hold.ts'
import { type AdjustOptions, keepsDiskDetached } from './sync-source.ts'

/**
 * Runs `drbdadm adjust` without resizing the device. If the configuration file has a new size, the
 * current size is written into the file for the duration of the call. Otherwise drbdadm would also
 * resize, which DRBD refuses while the device is unused or resyncing, and all other changes would
 * fail with it.
 */
export async function adjustResource(
  { files, profile, records, tools, watch }: DrbdContext,
  name: string,
  signal?: AbortSignal,
  purpose: AdjustOptions = {},
): Promise<void> {
  const record = records.all().find((candidate) => candidate.name === name)
  const desiredText = (await files.read(name)) ?? ''
  const isUp = watch.find(name) !== undefined
  const sizedText = isUp
    ? withAttachedDiskSize(await tools.setup(['show', name], { signal }), desiredText)
    : desiredText

  const isHeld = isResumeHeld(record, watch.find(name))
  const appliedText = isHeld ? withoutRemoteReads(sizedText) : sizedText
  if (appliedText !== desiredText) await files.write(name, appliedText)

  // DRBD would refuse to attach a disk that awaits a sync source, and drbdadm would then skip the
  // connections through which that source can return.
  const skipsDisk = keepsDiskDetached(profile, record, watch.find(name), purpose)
  const options = skipsDisk ? ['--skip-disk'] : []

  try {
    await tools.adm(files.pathOf(name), ['adjust', ...options, name], { signal })
  } finally {
    // Restore the desired size: the device may grow before the next boot, and DRBD refuses to
    // attach a disk with a configured size below its current one.
    if (appliedText !== desiredText) await files.write(name, desiredText)
  }
}

/**
 * Replaces the size in the configuration `text` (in KiB) with the size that `drbdsetup show`
 * reports (in 512-byte sectors). Returns `text` unchanged if no size is reported.
 */
export function withAttachedDiskSize(showOutput: string, text: string): string {
  const sectors = /^\s+size\s+(\d+)s;/m.exec(showOutput)?.[1]
  return sectors === undefined ? text : text.replace(/ size \d+k;/, ` size ${+sectors / 2}k;`)
}
