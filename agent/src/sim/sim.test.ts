import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { hardwareSectionCodec } from '@keelson/shared/codec'
import { createLogger } from '@keelson/shared/logging'
import { type FactsBySection, SECTION_NAMES } from '@keelson/shared/model'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { startTestCoordinator, type TestCoordinator } from '../connection/identity/fixture.ts'
import {
  createFakeDisk,
  createFakeStorage,
  type PoolConfig,
  writeFakeVolume,
} from '../storage/pools/index.ts'
import { sendControlRequest } from './control.ts'
import { openPersistentFakeDisk } from './disk-file.ts'
import { simulateHardware } from './hardware.ts'
import type { HardwareFault } from './hardware-faults.ts'
import { parseSimInvocation, type SimOptions, simulatedNodeNames } from './options.ts'
import { type Simulation, startSimulation } from './simulation.ts'
import { withSimulatedFill } from './volume-usage.ts'

const MIB = 2 ** 20
const GIB = 2 ** 30
let root: string
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'keelson-sim-'))
})
afterEach(() => rm(root, { recursive: true, force: true }))

function run(...args: string[]): SimOptions {
  const invocation = parseSimInvocation(['run', '--data', root, ...args])
  if (invocation.command !== 'run') throw new Error('not run')
  return invocation.options
}

describe('the command line of the simulation', () => {
  it('spreads nodes over racks', () => {
    expect(simulatedNodeNames(run('--count', '4', '--racks', '3'))).toEqual([
      { name: 'sim-a-01', rack: 'rack-a' },
      { name: 'sim-b-01', rack: 'rack-b' },
      { name: 'sim-c-01', rack: 'rack-c' },
      { name: 'sim-a-02', rack: 'rack-a' },
    ])
    expect(new Set(simulatedNodeNames(run('--count', '300')).map(({ name }) => name)).size).toBe(
      300,
    )
  })

  it('parses its flags into simulation options', () => {
    expect(run('--pool-size', '2TiB', '--name-prefix', 'x')).toMatchObject({
      count: 24,
      racks: 3,
      poolBytes: 2 * 2 ** 40,
      namePrefix: 'x',
    })
    expect(run('--copy-speed', '500MiB', '--written', '30')).toMatchObject({
      copyBytesPerSecond: 500 * MIB,
      writtenPercent: 30,
    })

    for (const command of ['stop', 'ecc', 'fill', 'one-switch', 'wear']) {
      expect(parseSimInvocation([command, 'sim-a-01', '--data', '/d'])).toEqual({
        command,
        dataDirectory: '/d',
        host: 'sim-a-01',
      })
    }
  })

  it.each([
    ['run', '--data is missing'],
    ['run --data d --count 0', '--count "0" is not a whole number'],
    ['run --data d --racks 27', '--racks "27"'],
    ['run --data d --pool-size big', 'is not a size'],
    ['run --data d --written 61', 'is not a whole number from 0 to 60'],
    ['run --data d extra', 'unexpected "extra"'],
    ['stop --data d', 'stop takes the name of a node'],
    ['fly --data d', 'unknown command "fly"'],
  ])('refuses the invalid arguments "%s"', (line, problem) => {
    expect(() => parseSimInvocation(line.split(' '))).toThrow(problem)
  })
})

describe('simulated hardware', () => {
  it('is the same for the same node name, and differs between names', () => {
    const sections = (name: string) => simulateHardware(name, 0).inventory.sections
    expect(sections('sim-a-01')).toEqual(sections('sim-a-01'))
    expect(sections('sim-a-01')).not.toEqual(sections('sim-a-02'))
    const vms = simulatedNodeNames(run('--count', '24')).map(({ name }) =>
      simulateHardware(name, 0),
    )

    expect(new Set(vms.map(({ cpuCount }) => cpuCount)).size).toBeGreaterThan(1)
  })

  it('survives wire encoding and has consistent totals', () => {
    for (const { name } of simulatedNodeNames(run('--count', '12'))) {
      const { inventory, cpuCount, memoryBytes } = simulateHardware(name, 1_000)
      expect(inventory.sections.map((section) => section.name)).toEqual(SECTION_NAMES)

      for (const section of inventory.sections) {
        expect(hardwareSectionCodec.read(hardwareSectionCodec.write(section), name)).toEqual(
          section,
        )
      }

      const [, cpu, numa, memory] = inventory.sections
      expect(cpu).toMatchObject({ facts: { threads: cpuCount } })
      expect(memory).toMatchObject({ facts: { totalBytes: memoryBytes } })
      if (numa?.name !== 'numa') throw new Error('sections are out of order')

      const sum = numa.facts?.nodes.reduce((total, node) => total + (node.memoryBytes ?? 0), 0) ?? 0
      expect(memoryBytes - sum).toBeLessThan(10)
    }
  })
})

describe('hardware fault injection', () => {
  const { allMetrics, inventory, inventoryWith } = simulateHardware('sim-a-01', 0)

  const factsWith = (...faults: readonly HardwareFault[]) => {
    const { sections } = inventoryWith(new Set(faults), 1)
    return Object.assign(
      {},
      ...sections.map(({ facts, name }) => ({ [name]: facts })),
    ) as FactsBySection
  }

  it('changes nothing if no fault is injected', () => {
    expect(inventoryWith(new Set(), 0)).toEqual(inventory)
  })

  it('can make a disk that backs the storage pools fail', () => {
    const { disks, health } = factsWith('wear')
    const failing = health.disks.filter(({ verdict }) => verdict === 'FAILING')
    const below = disks.disks.find(({ mountPoint }) => mountPoint === '/pool')
    expect(failing.map(({ id }) => id)).toEqual([below?.uid])
    expect(below?.bay).toMatchObject({ slot: '0' })
  })

  it('counts errors on the DIMM that the health report names', () => {
    const counted = (...faults: readonly HardwareFault[]) =>
      allMetrics(0, 0, new Set(faults)).memoryModules.filter((one) => one.correctableErrors > 0)

    const warned = factsWith('ecc').health.memoryModules.filter(({ verdict }) => verdict === 'WARN')
    expect(warned).toHaveLength(1)
    expect(counted('ecc').map(({ id }) => id)).toEqual(warned.map(({ id }) => id))
    expect(counted()).toEqual([])
  })

  it.each([
    ['unplug', 'link-lost-in-bond', { carrier: false }],
    ['slow', 'link-slow-in-bond', { carrier: true, speedMbps: 100 }],
    ['flap', 'link-flaps', { name: 'eno2' }],
  ] as const)(
    'degrades one network link with the fault "%s", and the health report names that link',
    (fault, code, facts) => {
      const { health, nics } = factsWith(fault)
      const [bad, ...others] = health.links.filter(({ verdict }) => verdict !== 'OK')
      expect(others).toEqual([])
      expect(bad?.reasons.map((one) => one.code)).toEqual([code])
      expect(nics.links.find(({ name }) => name === bad?.id)).toMatchObject(facts)
    },
  )

  it('makes a node report one neighboring switch instead of two with the "one-switch" fault', () => {
    const switches = ({ nics }: FactsBySection) =>
      new Set(nics.links.flatMap(({ neighbour }) => neighbour?.systemName ?? []))

    expect([...switches(factsWith())]).toEqual(['tor-a-1', 'tor-a-2'])
    expect([...switches(factsWith('one-switch'))]).toEqual(['tor-a-1'])
  })
})

describe('simulated disk usage', () => {
  const thin = { uid: 'p1', name: 'sim', kind: 'FILE_THIN', path: '/pool', clusterId: 'c' } as const
  const volume = { uid: '0a1b-ffff', name: 'data', sizeBytes: 100 * GIB }

  async function read(percent: number, isFilled: boolean, pool: PoolConfig = thin) {
    const disk = createFakeDisk({ totalBytes: 2 ** 40 })
    const storage = createFakeStorage({ disk, clock: systemClock })
    const driver = withSimulatedFill(storage, { percent, isFilled: () => isFilled })
    await driver.preparePool(pool)
    await driver.ensureVolume(pool, volume)

    const { state, volumes } = await driver.listPool(pool)
    return {
      usedBytes: state.totalBytes - state.freeBytes,
      volumeBytes: volumes[0]?.allocatedBytes,
    }
  }

  it('counts against both the volume and its pool', async () => {
    expect(await read(40, false)).toEqual({ usedBytes: 60 * GIB, volumeBytes: 60 * GIB })
    expect(await read(0, false)).toEqual({ usedBytes: 0, volumeBytes: 0 })
  })

  it('is always the full size for a thick volume', async () => {
    const thick = { ...thin, kind: 'FILE' } as const
    expect(await read(40, true, thick)).toEqual({ usedBytes: 100 * GIB, volumeBytes: 100 * GIB })
  })

  it('reaches 96 percent of a pool when the "fill" fault is injected', async () => {
    const { usedBytes } = await read(40, true)
    expect(usedBytes / 2 ** 40).toBeCloseTo(0.96)
  })
})

describe('a persistent simulated disk', () => {
  const pool: PoolConfig = {
    uid: 'p1',
    name: 'local',
    kind: 'FILE_THIN',
    path: '/srv',
    clusterId: 'c1',
  }

  it('keeps its contents across a restart', async () => {
    const path = join(root, 'disk.bin')
    const first = await openPersistentFakeDisk(path, GIB)
    const driver = createFakeStorage({
      disk: first.disk,
      clock: systemClock,
      afterCall: first.save,
    })

    await driver.preparePool(pool)
    await Promise.all(
      ['v1', 'v2', 'v3'].map((uid) =>
        driver.ensureVolume(pool, { uid, name: uid, sizeBytes: MIB }),
      ),
    )
    writeFakeVolume(first.disk.pools.get('/srv')!.volumes.get('v1')!, 4096, 'precious')
    await driver.createSnapshot(pool, { uid: 's1', name: 's1', volumeUid: 'v1' })

    const second = await openPersistentFakeDisk(path, GIB)
    expect(second.disk).toEqual(first.disk)
    expect(second.disk.pools.get('/srv')?.snapshots.get('s1')?.content.get(4096)).toBe('precious')
  })

  it('is not replaced by an empty one when its file is damaged', async () => {
    const path = join(root, 'disk.bin')
    await writeFile(path, 'rubbish')
    await expect(openPersistentFakeDisk(path, GIB)).rejects.toMatchObject({ code: 'DATA_LOSS' })
  })
})

describe('simulated nodes', () => {
  const log = createLogger({ process: 'sim-agent', level: 'silent' })
  const parts = { clock: systemClock, rng: systemRng, log }
  let coordinator: TestCoordinator
  let simulation: Simulation | undefined
  beforeEach(async () => {
    coordinator = await startTestCoordinator()
  })
  afterEach(async () => {
    await simulation?.stop()
    simulation = undefined
    await coordinator.close()
  })

  async function start(token: string | undefined): Promise<void> {
    const invocation = parseSimInvocation(
      ['run', '--data', root, '--server', coordinator.address, '--count', '3'],
      token === undefined ? {} : { KEELSON_JOIN_TOKEN: token },
    )
    if (invocation.command !== 'run') throw new Error('not run')

    simulation = await startSimulation(invocation.options, parts)
  }

  const nodes = () => coordinator.sessions.map(({ node }) => node)

  it('enroll only once, and keep their names when the simulation restarts', async () => {
    await start(coordinator.token)
    await expect.poll(nodes).toHaveLength(3)
    expect(nodes().sort()).toEqual(['sim-a-01', 'sim-b-01', 'sim-c-01'])
    expect(coordinator.enrolled.flatMap(({ labels }) => Object.values(labels)).sort()).toEqual([
      'rack-a',
      'rack-b',
      'rack-c',
    ])
    await simulation?.stop()
    await start(undefined)
    await expect.poll(nodes).toHaveLength(6)
    expect(coordinator.enrolled).toHaveLength(3)
  })

  it('can be powered off and on from another process', async () => {
    await start(coordinator.token)
    await expect.poll(nodes).toHaveLength(3)

    const stopped = await sendControlRequest(root, { command: 'stop', host: 'sim-b-01' })
    expect(stopped).toMatchObject([{ name: 'sim-b-01', power: 'off' }])

    const session = coordinator.sessions.find(({ node }) => node === 'sim-b-01')
    await expect.poll(() => session?.stream.signal.aborted).toBe(true)

    const all = await sendControlRequest(root, { command: 'list' })
    expect(all.map(({ power }) => power)).toEqual(['on', 'off', 'on'])
    await sendControlRequest(root, { command: 'start', host: 'sim-b-01' })
    await expect.poll(nodes).toHaveLength(4)

    const faulty = await sendControlRequest(root, { command: 'ecc', host: 'sim-b-01' })
    expect(faulty).toMatchObject([{ faults: ['ecc'] }])

    const mended = await sendControlRequest(root, { command: 'mend', host: 'sim-b-01' })
    expect(mended).toMatchObject([{ faults: [] }])
    await expect(sendControlRequest(root, { command: 'stop', host: 'x' })).rejects.toMatchObject({
      code: 'NOT_FOUND',
    })
  })

  it('lock their directory against a second simulation, and remove their control socket when stopped', async () => {
    await start(coordinator.token)
    const first = simulation
    await expect(start(coordinator.token)).rejects.toThrow('is locked by process')
    await first?.stop()
    simulation = undefined
    expect(await readdir(root)).not.toContain('sim.sock')
    await expect(sendControlRequest(root, { command: 'list' })).rejects.toMatchObject({
      code: 'UNAVAILABLE',
    })
  })
})
