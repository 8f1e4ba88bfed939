import type { HardwareProfileSpec, HardwareSection, MemoryFacts } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createPopulatedWorld, NODES, type World } from '../../../testing/index.ts'
import { isConformanceStale, nodesToRecheck } from './evaluate.ts'

const GIB = 2 ** 30
const NODE = NODES[0]!

const BASE: HardwareProfileSpec = { expect: { 'memory.installedBytes': '64GiB' } }
const STRICT: HardwareProfileSpec = {
  extends: 'base',
  expect: { 'memory.installedBytes': { is: '64GiB', severity: 'block' } },
  reserve: { cpus: 1, memory: '4GiB' },
}

const adopted = [{ name: 'base', spec: BASE, uid: 'of base' }]

function memory(gib: number): HardwareSection {
  const facts: MemoryFacts = {
    installedBytes: gib * GIB,
    dimms: [],
    emptySlots: [],
    hugePages: [{ pageBytes: GIB, total: 2 }],
  }

  const meta = { collectMs: 1, status: 'OK', gaps: [], collectedAt: 0, sha256: `${gib}` } as const
  return { name: 'memory', meta: { name: 'memory', ...meta }, facts }
}

const create = (world: World, name: string, spec: HardwareProfileSpec) =>
  world.run('CreateHardwareProfile', name, { name, labels: {}, spec, adopted })

const name = (world: World, profile: string) =>
  world.run('UpdateNode', NODE, {
    node: NODE,
    setLabels: {},
    removeLabels: [],
    profile,
    adopted,
  })

const report = (world: World, gib: number) =>
  world.run('RecordInventory', NODE, { node: NODE, sections: [memory(gib)] })

function judge(world: World) {
  world.run('JudgeHardware', 'all', { nodes: [NODE] })
  expect(isConformanceStale(world.state, NODE)).toBe(false)
  const { allocatable, conditions } = world.state.nodes.get(NODE)!.status
  const { message, reason, status } = conditions.find(({ type }) => type === 'Conformant') ?? {}
  return { allocatable, said: status && `${status} ${reason}: ${message}` }
}

describe('a node with a hardware profile', () => {
  it('is re-evaluated when its hardware changes, with one event per change', () => {
    const world = createPopulatedWorld()
    create(world, 'strict', STRICT)
    name(world, 'strict')
    expect(judge(world).said).toBe('Unknown NotJudged: the node has not reported its hardware yet')
    report(world, 64)
    expect(isConformanceStale(world.state, NODE)).toBe(true)
    expect(judge(world).said).toBe('True AsDeclared: conforms to profile strict')
    report(world, 32)
    expect(judge(world).said).toBe(
      'False Blocked: not compliant with profile strict: memory.installedBytes is 32 GiB, ' +
        'expected 64 GiB',
    )
    judge(world)

    const told = [...world.state.events.values()].filter(({ reason }) =>
      /^Hardware(Conforms|Deviates)/.test(reason),
    )

    expect(told.map(({ reason, type }) => `${type} ${reason}`)).toEqual([
      'Normal HardwareConforms',
      'Warning HardwareDeviates',
    ])
  })

  it('excludes the CPU and memory that the profile reserves from its allocatable resources, until the profile is unassigned', () => {
    const world = createPopulatedWorld()
    create(world, 'strict', STRICT)

    const { capacity } = world.state.nodes.get(NODE)!.status
    name(world, 'strict')
    report(world, 64)
    expect(judge(world).allocatable).toEqual({
      cpuMillis: capacity!.cpuMillis - 1000,
      // 4 GiB for the host, 2 GiB of huge pages.
      memoryBytes: capacity!.memoryBytes - 6 * GIB,
      storageBytes: 0,
    })
    name(world, '')
    expect(judge(world)).toEqual({ allocatable: undefined, said: undefined })
  })

  it('is rechecked after a change to the node or to any profile', () => {
    const { state } = createPopulatedWorld()
    const looked = (kind: 'inventory' | 'node' | 'hardwareProfile' | 'volume', id: string) =>
      nodesToRecheck(state, { kind, id })

    expect(looked('inventory', 'n1/cpu')).toEqual(['n1'])
    expect(looked('node', 'n1')).toEqual(['n1'])
    expect(looked('volume', 'n1')).toEqual([])
    expect(looked('hardwareProfile', 'any')).toEqual(state.nodes.sortedIds())
  })
})

describe('a hardware profile', () => {
  it('is created from the built-in library when a node or another profile refers to it', () => {
    const world = createPopulatedWorld()
    expect(() => name(world, 'nobody')).toThrow('hardware profile "nobody" does not exist')
    expect(world.state.hardwareProfiles.size).toBe(0)
    name(world, 'base')
    expect(world.state.hardwareProfiles.get('base')).toMatchObject({
      meta: { uid: 'of base', generation: 1 },
      spec: BASE,
    })
  })

  it('can be created again with the same spec in any key order, but not with another spec', () => {
    const world = createPopulatedWorld()
    create(world, 'strict', STRICT)
    create(world, 'strict', Object.fromEntries(Object.entries(STRICT).reverse()))
    expect(() => create(world, 'strict', BASE)).toThrow(
      expect.objectContaining({ code: 'ALREADY_EXISTS' }),
    )
  })

  it('does not have its spec copied into events, however large the spec is', () => {
    const world = createPopulatedWorld()
    create(world, 'long', { description: 'x'.repeat(1_000) })
    world.run('JudgeHardware', 'all', { nodes: [NODE] })
    const lengths = [...world.state.events.values()].map(({ message }) => message.length)
    expect(Math.max(...lengths)).toBeLessThan(200)
  })

  it('increments its version on update, and refuses an update of an outdated version', () => {
    const world = createPopulatedWorld()
    create(world, 'strict', STRICT)

    const read = world.state.hardwareProfiles.get('strict')!.meta.resourceVersion
    const update = (spec: HardwareProfileSpec) =>
      world.run('UpdateHardwareProfile', 'strict', {
        name: 'strict',
        spec,
        adopted,
        expectedResourceVersion: read,
      })

    update({ extends: 'base' })
    expect(world.state.hardwareProfiles.get('strict')!.meta.generation).toBe(2)
    expect(() => update(STRICT)).toThrow(expect.objectContaining({ code: 'ABORTED' }))
  })

  it('refuses an update that would invalidate a profile that extends it', () => {
    const world = createPopulatedWorld()
    create(world, 'roles', { disks: { data: { transport: 'NVME' } } })
    create(world, 'user', { extends: 'roles', expect: { 'disks.data.count': 8 } })

    const update = (spec: HardwareProfileSpec) =>
      world.run('UpdateHardwareProfile', 'roles', {
        name: 'roles',
        spec,
        adopted: [],
        expectedResourceVersion: 0,
      })

    expect(() => update({})).toThrow('profile "user" refers to roles that it does not define')
    expect(() => update({ extends: 'user' })).toThrow('extends itself')
  })

  it('can be deleted only when no node or profile refers to it', () => {
    const world = createPopulatedWorld()
    create(world, 'strict', STRICT)
    name(world, 'strict')

    const remove = (profile: string) =>
      world.run('DeleteHardwareProfile', profile, { name: profile })

    expect(() => remove('base')).toThrow('used by 0 nodes and 1 profiles')
    expect(() => remove('strict')).toThrow('used by 1 nodes and 0 profiles')
    name(world, '')
    remove('strict')
    remove('base')
    expect(world.state.hardwareProfiles.size).toBe(0)
  })
})

it("a node's Sound condition turns False when a memory module fails and True when it recovers, even without a hardware profile", () => {
  const world = createPopulatedWorld()

  const health = (verdict: 'OK' | 'FAILING') => {
    const reasons = verdict === 'OK' ? [] : [{ code: 'x', message: 'it had an uncorrected error' }]
    const meta = { name: 'health', collectMs: 1, status: 'OK', gaps: [], collectedAt: 0 } as const
    const parts = { disks: [], links: [], pciDevices: [] }
    const facts = { ...parts, memoryModules: [{ id: 'A2', verdict, reasons }] }
    const section = { name: 'health', meta: { ...meta, sha256: verdict }, facts } as const
    world.run('RecordInventory', NODE, { node: NODE, sections: [section] })
    judge(world)
    return world.state.nodes.get(NODE)?.status.conditions.find(({ type }) => type === 'Sound')
  }

  expect(health('OK')).toBeUndefined()
  expect(health('FAILING')).toMatchObject({
    status: 'False',
    message: 'memory module A2 is FAILING (it had an uncorrected error)',
  })
  expect(health('OK')).toMatchObject({ status: 'True' })
})
