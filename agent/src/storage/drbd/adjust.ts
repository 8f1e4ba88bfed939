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
  const wanted = (await files.read(name)) ?? ''
  const isUp = watch.find(name) !== undefined
  const text = isUp
    ? withAttachedDiskSize(await tools.setup(['show', name], { signal }), wanted)
    : wanted
  if (text !== wanted) await files.write(name, text)

  try {
    await tools.adm(files.pathOf(name), ['adjust', name], { signal })
  } finally {
    // It may have grown by the next boot, and is not attached with less than it has.
    if (text !== wanted) await files.write(name, wanted)
  }
}

/** The configuration with the size that `drbdsetup show` reports for an attached disk. Pure. */
export function withAttachedDiskSize(shown: string, text: string): string {
  const sectors = /^\s+size\s+(\d+)s;/m.exec(shown)?.[1]
  return sectors === undefined ? text : text.replace(/ size \d+k;/, ` size ${+sectors / 2}k;`)
}
