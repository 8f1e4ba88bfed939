/**
 * Images of disks that machines begin with. A host gets one when a volume there needs it, and keeps
 * the file for a while: the next volume is often for another of its pools.
 */
import { join } from 'node:path'
import { findTool } from '@keelson/shared/exec'
import type { Timer } from '@keelson/shared/runtime'
import { type HostRoom, oneByOne, type RoomHost, type StartMaking } from '../../reconcile/index.ts'
import { openImageShelf } from './cache.ts'
import { imageMaker, KIND } from './driver.ts'
import { simulateImages } from './simulated.ts'

/** How long a file stays that no document names. */
const KEPT_MS = 3_600_000
/** How often it is looked for old files, and whether there is a qemu-img by now. */
const SWEEP_MS = 60_000

/** What images need of a real host. */
type ImagesRoom = Pick<RoomHost, 'dataDirectory' | 'deviceDirectory' | 'readUpload' | 'runner'>

/** Makes images on a real host. */
export function startImages({ dataDirectory, ...room }: ImagesRoom): StartMaking {
  return (options) => {
    const { clock, log } = options
    const shelf = openImageShelf(join(dataDirectory, 'images'))
    let isAble = false
    let named: ReadonlySet<string> = new Set()
    let timer: Timer | undefined
    const host = { ...room, clock, shelf, isAble: () => isAble }
    const making = oneByOne(() => imageMaker(host))(options)

    async function tend(): Promise<void> {
      isAble = (await findTool('qemu-img')) !== undefined
      await shelf
        .sweep(clock.now() - KEPT_MS, named)
        .catch((err) => log.warn({ err }, 'old images cannot be removed'))
      timer = clock.after(SWEEP_MS, () => void tend())
    }
    void tend()
    return {
      ...making,
      offer(wanted) {
        named = new Set(wanted.flatMap(({ kind, uid }) => (kind === KIND ? uid : [])))
        making.offer(wanted)
      },
      async stop() {
        timer?.cancel()
        await making.stop()
      },
    }
  }
}

/** The kind "image". */
export const images: HostRoom = { start: startImages, simulate: () => simulateImages }
