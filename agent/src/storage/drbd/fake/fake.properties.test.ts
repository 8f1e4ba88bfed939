/**
 * Safety of the simulated replication itself, under random failures: whatever was acknowledged is
 * read by every later primary, and in the end all replicas are equal.
 */
import { type Rng, seededRng } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import type { ResourceConfig } from '../driver.ts'
import { configureVolume, createTestNetwork, type TestNetwork, type TestNode } from './fixture.ts'

const TURNS = 150

interface Volume {
  readonly seed: number
  readonly net: TestNetwork
  readonly configs: ResourceConfig[]
  /** Offsets of the writes that were acknowledged. */
  readonly acknowledged: Set<number>
  readonly off: Set<TestNode>
}

describe('the simulated DRBD under random failures', () => {
  it.each([
    { name: 'two replicas and a tie-breaker', count: 3, tiebreakers: 1 },
    { name: 'three replicas', count: 3, tiebreakers: 0 },
  ])('loses no acknowledged write on a volume with $name', async ({ count, tiebreakers }) => {
    let writes = 0
    for (let seed = FROM; seed < FROM + SEEDS; seed++) {
      const net = await createTestNetwork(count, {
        syncBytesPerSecond: 2 ** 28,
        rng: seededRng(seed),
      })

      const configs = await configureVolume(net.hosts, { tiebreakers })
      const volume: Volume = { seed, net, configs, acknowledged: new Set(), off: new Set() }
      await calm(volume)
      await chaos(volume, seededRng(seed))
      await calm(volume)
      writes += volume.acknowledged.size

      const contents = volume.configs
        .map(({ disk }, index) => disk && [...net.hosts[index]!.contentOf(disk).keys()].sort())
        .filter((content) => content !== undefined)

      for (const content of contents) {
        expect(content, `seed ${seed}`).toEqual(contents[0])
        expect(missing(volume, new Set(content as number[])), `seed ${seed}`).toEqual([])
      }
    }

    expect(writes).toBeGreaterThan(SEEDS * 50)
  })
})

/** More of them, or others, by the environment: `SEEDS=500 SEED=1`. */
const SEEDS = Number(process.env.SEEDS ?? 10)
const FROM = Number(process.env.SEED ?? 1)

function missing({ acknowledged }: Volume, content: ReadonlySet<number>): number[] {
  return [...acknowledged].filter((offset) => !content.has(offset))
}

async function chaos(volume: Volume, rng: Rng): Promise<void> {
  const { net, acknowledged, seed } = volume
  let offset = 0
  for (let turn = 0; turn < TURNS; turn++) {
    breakSomething(volume, rng)
    if (rng.next() < 0.1) wantPrimary(volume, Math.floor(rng.next() * 2))

    await reconcile(volume)

    for (const { kernel, driver, name } of net.hosts) {
      const state = driver.list()?.get('v')
      if (state?.role !== 'Primary' || state.suspended.length > 0) continue

      const lost = [...acknowledged].filter((known) => kernel.read('v', known) === undefined)
      expect(lost, `seed ${seed}, turn ${turn}, on ${name}`).toEqual([])
      offset += 4096

      const mine = offset
      kernel.write('v', mine, 'x').then(
        () => acknowledged.add(mine),
        () => undefined,
      )
    }

    await net.clock.advance(rng.next() * 500)
  }
}

function breakSomething({ net, off }: Volume, rng: Rng): void {
  const node = net.hosts[Math.floor(rng.next() * net.hosts.length)]!
  const other = net.hosts.find((candidate) => candidate !== node && rng.next() < 0.7)
  const dice = rng.next()
  if (dice < 0.08) {
    node.kernel.powerOff()
    off.add(node)
  } else if (dice < 0.3) {
    node.kernel.powerOn()
    off.delete(node)
  } else if (other && dice < 0.4) {
    net.network.setLink(node.name, other.name, false)
  } else if (other && dice < 0.6) {
    net.network.setLink(node.name, other.name, true)
  }
}

function wantPrimary({ configs }: Volume, chosen: number): void {
  for (const [index, config] of configs.entries()) {
    configs[index] = {
      ...config,
      replication: { ...config.replication, primary: index === chosen },
    }
  }
}

async function reconcile({ net, configs, off }: Volume): Promise<void> {
  for (const [index, node] of net.hosts.entries()) {
    if (!off.has(node)) await node.driver.ensureResource(configs[index]!).catch(() => undefined)
  }
}

async function calm(volume: Volume): Promise<void> {
  const { net, off } = volume
  for (const node of net.hosts) {
    node.kernel.powerOn()
    off.delete(node)

    for (const other of net.hosts) {
      if (other !== node) net.network.setLink(node.name, other.name, true)
    }
  }

  for (let turn = 0; turn < 60; turn++) {
    await reconcile(volume)
    await net.clock.advance(500)
  }

  for (const { driver } of net.hosts) {
    expect(driver.list()?.get('v'), `seed ${volume.seed}`).toMatchObject({
      disk: expect.stringMatching(/UpToDate|Diskless/),
    })
  }
}
