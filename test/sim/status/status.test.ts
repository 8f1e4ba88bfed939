/** The status checks with one lasting fault each, and proof that they can fail. */
import { expect, it } from 'vitest'
import type { Run } from '../overlapping/run.ts'
import { simulateOverlapping } from '../overlapping/simulate.ts'
import { LASTING_FAULTS, outlastDelays, retryFailedWrites } from './mix.ts'
import { watchStatus } from './watch.ts'

async function problemsOf(
  seed: number,
  act: (run: Run) => Promise<void>,
): Promise<readonly string[]> {
  function startActors(run: Run): Promise<void> {
    watchStatus(run)
    retryFailedWrites(run)
    return act(run)
  }

  const mix = { drawVms: () => ['web'], startActors }
  return (await simulateOverlapping(seed, 0, { mix, isSafetyOnly: true })).problems
}

it.each(Object.entries(LASTING_FAULTS))('status is accurate during %s', async (_, fault) => {
  expect(await problemsOf(2, (run) => outlastDelays(run, fault))).toEqual([])
})

it('the status check detects a faulty coordinator that fails to report a VM that cannot start', async () => {
  const problems = await problemsOf(2, (run) => {
    const { controllers } = run.world.coordinator()!()
    Object.assign(controllers, { divergenceTimes: () => new Map() })
    return outlastDelays(run, LASTING_FAULTS.failStarts)
  })

  expect(problems).toEqual(['false status: vm/web is down without an urgent finding'])
})
