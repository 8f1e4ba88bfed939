/** A coordinator that starts with a wrong clock, which is then corrected as by NTP. */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createWallClock } from '../chaos/wall-clock.ts'
import { startCluster } from '../programs/cluster.ts'
import { temporaryDirectory, until } from '../programs/index.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

it('serves its clients and agents without a restart once its clock is right', async () => {
  await using directory = await temporaryDirectory()
  const clock = (await createWallClock(join(directory.path, 'clock')))!
  await using cluster = await startCluster({ environment: clock.environment })
  cluster.startAgent('n1')
  await cluster.untilOnline(1)

  let coordinator = cluster.coordinators[0]!

  async function bootWith(aheadMs: number): Promise<void> {
    await coordinator.stop()
    await clock.set(aheadMs)
    coordinator = cluster.startCoordinator()
  }

  const untilListed = (text: RegExp): Promise<unknown> =>
    until(String(text), async () => {
      const { stderr, stdout } = await cluster.keelson('node', 'list')
      return text.test(stdout + stderr) || undefined
    })

  const untilStatus = (isExpected: (json: string) => boolean): Promise<unknown> =>
    until('the status', async () => {
      const { stdout } = await cluster.keelson('cluster', 'status', '-o', 'json')
      return isExpected(stdout) || undefined
    })

  // A hardware clock in local time locks nobody out.
  await bootWith(8 * HOUR_MS)
  await untilListed(/n1 +Online/)
  await untilStatus((text) => text.includes('n1 is 8h behind the coordinator'))
  await clock.set(0)
  await untilStatus((text) => text.includes('findings') && !text.includes('ClockDiffers'))

  for (const [index, aheadMs] of [-60 * DAY_MS, 60 * DAY_MS].entries()) {
    await bootWith(aheadMs)
    await untilListed(
      /certificate of the server at \S+ is valid from \S+ to \S+, but the time here/,
    )

    await clock.set(0)
    await untilListed(/n1 +Online/)

    // Only a connected agent makes a pool Ready.
    const pool = [
      `p${index}`,
      '--node=n1',
      '--kind=FILE_THIN',
      `--path=${cluster.path(`p${index}`)}`,
    ]

    expect(await cluster.keelson('pool', 'create', ...pool, '--wait')).toMatchObject({ code: 0 })
  }
})
