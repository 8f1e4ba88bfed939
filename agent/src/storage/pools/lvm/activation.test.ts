import { createKeyedQueue, systemClock } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import { activateVolume } from './activation.ts'
import type { LvmContext } from './context.ts'

/** Runs nothing; a run that names `broken` fails, as LVM does when one of many volumes does. */
function recordingContext() {
  const runs: string[][] = []
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)

  const run = async (line: readonly string[]) => {
    const names = line.filter((word) => word.startsWith('group/'))
    runs.push(names.map((name) => name.slice('group/'.length)))
    if (names.includes('group/broken')) throw new Error('broken')
  }

  const context: Pick<LvmContext, 'activating' | 'change' | 'changeTogether' | 'clock'> = {
    clock: systemClock,
    activating: new Map(),
    change: (group, line) => queue.run(group, () => run(line)),
    changeTogether: (group, work) => queue.run(group, () => work(run)),
  }

  return { context: context as LvmContext, runs }
}

describe('concurrent LV activations', () => {
  it('are batched into one lvchange', async () => {
    const { context, runs } = recordingContext()
    await Promise.all(['a', 'b', 'c'].map((name) => activateVolume(context, 'group', name)))
    await activateVolume(context, 'group', 'd')
    expect(runs).toEqual([['a', 'b', 'c'], ['d']])
  })

  it('succeed even if another LV in the batch fails', async () => {
    const { context } = recordingContext()
    const ends = ['a', 'broken', 'c'].map((name) => activateVolume(context, 'group', name))
    const results = await Promise.allSettled(ends)
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
  })
})
