/** Applies a DRBD resource's configuration to the kernel, except for its size. */
import type { DrbdContext } from './context.ts'

/**
 * Applies a resource's configuration to the kernel with the DRBD tools. A device that is due to
 * grow keeps its size: the tools would resize it immediately, which DRBD refuses while it is unused
 * or resyncing, and that would block all other changes.
 */
export async function adjustResource(
  { files, tools, watch }: Pick<DrbdContext, 'files' | 'tools' | 'watch'>,
  name: string,
  signal?: AbortSignal,
): Promise<void> {
  const desiredText = (await files.read(name)) ?? ''
  const isUp = watch.find(name) !== undefined
  const appliedText = isUp
    ? withAttachedDiskSize(await tools.setup(['show', name], { signal }), desiredText)
    : desiredText
  if (appliedText !== desiredText) await files.write(name, appliedText)

  try {
    await tools.adm(files.pathOf(name), ['adjust', name], { signal })
  } finally {
    // Restore the desired size: the device may grow before the next boot, and DRBD refuses to
    // attach a disk with a configured size below its current one.
    if (appliedText !== desiredText) await files.write(name, desiredText)
  }
}

/** The configuration with the size that `drbdsetup show` reports for an attached disk. Pure. */
export function withAttachedDiskSize(showOutput: string, text: string): string {
  const sectors = /^\s+size\s+(\d+)s;/m.exec(showOutput)?.[1]
  return sectors === undefined ? text : text.replace(/ size \d+k;/, ` size ${+sectors / 2}k;`)
}
