import { expect, it } from 'vitest'
import { WatchType } from '../api/index.ts'
import { KeelsonError } from '../errors/index.ts'
import { createFakeClock } from '../testing/index.ts'
import { followWatch } from './watch.ts'

const { WATCH_TYPE_ADDED, WATCH_TYPE_BOOKMARK, WATCH_TYPE_DELETED } = WatchType

/** In each stream, a letter adds a volume, a number is a bookmark, and "!" loses the history. */
async function play(from: bigint, ...streams: string[]): Promise<string> {
  const steps = followWatch({
    async *open() {
      for (const word of streams.shift()!.split(' ')) {
        if (word === '!') throw new KeelsonError('OUT_OF_RANGE', 'too old')

        yield Number(word)
          ? { type: WATCH_TYPE_BOOKMARK, resourceVersion: BigInt(word), volume: undefined }
          : { type: WATCH_TYPE_ADDED, resourceVersion: 0n, volume: { meta: { uid: word } } }
      }
    },
    from,
    clock: createFakeClock(),
    signal: new AbortController().signal,
    patient: false,
    onInterruption: () => undefined,
  })

  const words: string[] = []
  for await (const { resourceVersion, type, volume } of steps) {
    words.push(
      `${(type as WatchType) === WATCH_TYPE_DELETED ? '-' : ''}${volume?.meta.uid ?? resourceVersion}`,
    )
  }

  return words.join(' ')
}

it('after a compaction, a watch reports the resources deleted meanwhile, and then lists the remaining resources', async () => {
  expect(await play(0n, 'a b 5 !', 'b c 9')).toBe('a b 5 -a b c 9')
})

it('a watch that resumes after a compaction reports the deletion of a resource that was listed before the watch began', async () => {
  expect(await play(4n, 'a b 5', '4 5 !', 'b 9')).toBe('4 5 -a b 9')
})

it.each([4n, 7n])(
  'after a compaction, a watch from version %i fails if it cannot determine which resources were deleted',
  async (from) => {
    await expect(play(from, 'a b 5', `${from} !`)).rejects.toMatchObject({ reason: 'compacted' })
  },
)
