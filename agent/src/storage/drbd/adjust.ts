/** Bringing what runs in line with its configuration, all but its size. */
import type { DrbdContext } from './context.ts'

/**
 * Lets the tools bring the kernel in line with the configuration of a resource. A device that is to
 * grow keeps its size: the tools would resize it there and then, which DRBD refuses while nobody
 * uses it or while it is copied, and everything else would wait for that.
 */
export async function adjust(
  { files, tools, watch }: Pick<DrbdContext, 'files' | 'tools' | 'watch'>,
  name: string,
  signal?: AbortSignal,
): Promise<void> {
  const wanted = (await files.read(name)) ?? ''
  const isUp = watch.find(name) !== undefined
  const text = isUp ? withSizeOf(await tools.setup(['show', name], { signal }), wanted) : wanted
  if (text !== wanted) await files.write(name, text)
  try {
    await tools.adm(files.pathOf(name), ['adjust', name], { signal })
  } finally {
    // It may have grown by the next boot, and is not attached with less than it has.
    if (text !== wanted) await files.write(name, wanted)
  }
}

/** A configuration with the size that `drbdsetup show` tells of an attached disk. Pure. */
export function withSizeOf(shown: string, text: string): string {
  const sectors = /^\s+size\s+(\d+)s;/m.exec(shown)?.[1]
  return sectors === undefined ? text : text.replace(/ size \d+k;/, ` size ${+sectors / 2}k;`)
}
