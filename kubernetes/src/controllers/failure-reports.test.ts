import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createFailureReporter, runControllers } from './index.ts'

it("reports each controller's oldest failure until an attempt succeeds", async () => {
  const clock = createFakeClock({ now: 0 })
  const refused = new Set(['a', 'b'])
  const controller = {
    name: 'outputs',
    follow: (look: (key: string) => void) => ['a', 'b', 'c'].map(look),
    async reconcile(key: string) {
      if (refused.has(key)) throw new Error('forbidden')
      return undefined
    },
  }

  const reports: unknown[] = []
  const { signal } = new AbortController()
  const queues = runControllers([controller], { clock, rng: seededRng(1), signal, onFailure() {} })
  const reporter = createFailureReporter(new Set([queues]), clock.now, async (failures) =>
    reports.push(failures),
  )

  for (const recovered of ['c', 'a', 'b']) {
    refused.delete(recovered)
    await clock.advance(100_000)
    await reporter.reconcile('all')
  }

  expect(reports).toEqual([
    [
      {
        controller: 'outputs',
        message: expect.stringMatching(/^a: .*forbidden/),
        failingSeconds: 100,
      },
    ],
    [
      {
        controller: 'outputs',
        message: expect.stringMatching(/^b: .*forbidden/),
        failingSeconds: 200,
      },
    ],
    [],
  ])
})
