import type { DesiredState } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { performQuiesced, quiesceAndSuspend, suspendOrPause } from './quiesce.ts'
import type { Step } from './step.ts'

const SNAPSHOT = { type: 'CreateSnapshot', snapshot: { volumeUid: 'a' } } as Step

function begin(holds: readonly object[] = []) {
  const story: string[] = []
  const replicas = [{ volumeUid: 'a', volume: 'root' }]
  const options = {
    desired: () => ({ replicas, holds }) as unknown as DesiredState,
    async quiesce(volumes: readonly string[]) {
      story.push(`still ${volumes}`)
      return () => void story.push('goes on')
    },
  }

  return { options, story, tell: async (what: string) => story.push(what) > 0 }
}

it('freezes guests before I/O is suspended, and thaws them after it resumes', async () => {
  const { options, story, tell } = begin()
  const suspend = () => tell('held').then(() => ({ resume: () => tell('resumed') }))
  await (await quiesceAndSuspend({ suspend }, options).suspend(['a'], 1)).resume()
  expect(story).toEqual(['still root', 'held', 'resumed', 'goes on'])
})

it("thaws the guests' file systems if suspending I/O or taking the snapshot fails", async () => {
  const { options, story } = begin()
  const fail = () => Promise.reject(new Error('no'))
  await expect(quiesceAndSuspend({ suspend: fail }, options).suspend(['a'], 1)).rejects.toThrow(
    'no',
  )
  await expect(performQuiesced(SNAPSHOT, fail, options)).rejects.toThrow('no')
  expect(story).toEqual(['still root', 'goes on', 'still root', 'goes on'])
})

it('does not freeze a guest whose I/O is already suspended, because it could not respond', async () => {
  const { options, story, tell } = begin([{ volumeUids: ['a'] }])
  await performQuiesced(SNAPSHOT, () => tell('taken'), options)
  expect(story).toEqual(['taken'])
})

function mixedDisks(drbd: () => Promise<boolean>, stayedPaused = true) {
  const { story, tell } = begin()
  const replicas = [
    { volumeUid: 'a', volume: 'root', drbdNodeId: 0 },
    { volumeUid: 'b', volume: 'data' },
  ]

  const { suspend } = suspendOrPause(
    {
      suspend: (uids) =>
        tell(`suspend ${uids}`)
          .then(drbd)
          .then(() => ({ resume: () => tell('resume') })),
    },
    (volumes) =>
      tell(`pause ${volumes}`).then(() => ({
        resume: () => tell('unpause').then(() => stayedPaused),
      })),
    () => ({ replicas }) as unknown as DesiredState,
  )

  return { story, suspend }
}

it.each([true, false])(
  'pauses a VM before suspending DRBD and unpauses it last, returning whether the pause lasted (%s)',
  async (held) => {
    const { story, suspend } = mixedDisks(async () => true, held)
    expect(await (await suspend(['a', 'b'], 1)).resume()).toBe(held)
    expect(story).toEqual(['pause data', 'suspend a', 'resume', 'unpause'])
  },
)

it('unpauses the paused VM if suspending its DRBD volume fails', async () => {
  const { story, suspend } = mixedDisks(() => Promise.reject(new Error('no')))
  await expect(suspend(['a', 'b'], 1)).rejects.toThrow('no')
  expect(story.at(-1)).toBe('unpause')
})
