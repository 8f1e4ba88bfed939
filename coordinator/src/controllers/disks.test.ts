import { createFakeClock, replayScript } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { brokenVolumeRules } from '../placement/index.ts'
import { createDecideScript, createWorld } from '../testing/index.ts'
import { type DiskDeps, reconcileDisks } from './disks.ts'

it('keeps new replicas off a pool whose most worn disk exceeds maxWearPercent', async () => {
  const world = createWorld()
  const script = createDecideScript(world)
  const run = (...lines: string[]) => replayScript(`${lines.join('\n')}\n----\n`, script)
  await run(
    'node n1',
    'disks n1 sdb=FREE sdc=FREE sdd=FREE',
    'pool n1 fast LVM 100GiB --path fast --disks /dev/sdb,/dev/sdc',
  )

  const policy = {
    scope: 'Cluster',
    name: '',
    version: 0,
    weights: {},
    guarantees: [],
    maxWearPercent: 70,
  } as const

  world.run('SetPolicy', 'cluster', { policy, expectedVersion: 0 })

  function report(wear: Readonly<Record<string, number>>): Promise<void> {
    const disks = Object.entries(wear).map(([name, wearUsedPercent]) => ({
      uid: `disk-${name}`,
      wearUsedPercent,
    }))

    return reconcileDisks({
      clock: createFakeClock(),
      presence: () => ({ readings: { disks } }),
      admission: { plain: (...command: unknown[]) => command },
      pipeline: {
        state: world.state,
        submit: async (command: Parameters<typeof world.run>) => world.run(...command),
      },
    } as unknown as DiskDeps)
  }

  await report({ sdb: 10, sdc: 70, sdd: 90 })
  expect(await run('volume create first')).toContain('placed on n1/fast')
  await report({ sdb: 10, sdc: 71 })

  const { revision } = world.state
  await report({ sdc: 71 })
  await report({})
  expect(world.state.revision).toBe(revision)
  expect(await run('volume create second')).toContain('pool-wear: a disk has used 71 %')
  expect(brokenVolumeRules(world.state, world.state.volumes.get('first')!)).toEqual([])
})
