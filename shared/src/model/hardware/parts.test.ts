import { describe, expect, it } from 'vitest'
import { listHardwareParts, partDifferences } from './parts.ts'
import type { HardwareSection } from './report.ts'

interface Build {
  readonly dimms?: readonly number[]
  readonly firmware?: readonly string[]
  readonly speedMbps?: number
  readonly serial?: string
}

/** A server with some modules, disks and two ports. */
function build({ dimms = [64, 64], firmware = ['0105', '0105'], ...rest }: Build = {}) {
  const { serial = 'S1', speedMbps = 25_000 } = rest
  const port = { kind: 'PHYSICAL', driver: 'ice', vendorId: '8086' }
  const modules = dimms.map((size, slot) => ({
    locator: `A${slot + 1}`,
    sizeBytes: size * 2 ** 30,
  }))

  const disks = firmware.map((version) => ({ model: 'CD8', firmware: version, serial: version }))
  const sections = {
    system: { vendor: 'Dell Inc.', product: 'PowerEdge R660', serial },
    memory: {
      installedBytes: dimms.reduce((a, b) => a + b, 0) * 2 ** 30,
      dimms: modules,
      emptySlots: [],
    },
    disks: { disks },
    nics: {
      links: [
        { ...port, speedMbps: 25_000, mac: serial },
        { ...port, speedMbps },
      ],
    },
  }

  const list = Object.entries(sections).map(([name, facts]) => ({ name, facts }))
  return listHardwareParts(list as unknown as readonly HardwareSection[])
}

describe("a node's parts list", () => {
  it('groups and counts identical parts', () => {
    const parts = build({ firmware: ['0105', '0104', '0105'], speedMbps: 100 })
    expect(Object.fromEntries(parts)).toEqual({
      machine: 'Dell Inc. PowerEdge R660',
      memory: '128 GiB',
      'memory slot A1': '64 GiB',
      'memory slot A2': '64 GiB',
      'disks CD8': '2 × firmware 0105, 1 × firmware 0104',
      'ports ice 8086': '1 × 100Mb/s, 1 × 25000Mb/s',
    })
  })
})

describe('memory slots', () => {
  const partsOfMemory = (dimms: readonly object[], emptySlots: readonly string[]) => {
    const section = { name: 'memory', facts: { dimms, emptySlots } } as unknown as HardwareSection
    return [...listHardwareParts([section]).keys()]
  }

  const module = (bank: string) => ({ locator: 'DIMM 0', bank, sizeBytes: 2 ** 34 })

  it('include the bank in their name if slot names repeat across banks', () => {
    const both = ['memory slot BANK 0 DIMM 0', 'memory slot BANK 1 DIMM 0']
    expect(partsOfMemory([module('BANK 0'), module('BANK 1')], [])).toEqual(both)
    expect(partsOfMemory([module('BANK 0')], ['DIMM 0'])).toEqual(both.slice(0, 1))
  })
  it('are named without their memory bank if the slot names are unique', () => {
    expect(partsOfMemory([module('BANK 0')], ['DIMM 1'])).toEqual(['memory slot DIMM 0'])
  })
})

describe('comparing the parts of two nodes', () => {
  const cases: [what: string, other: Build, found: readonly string[]][] = [
    ['serial numbers', { serial: 'S2' }, []],
    ['a smaller module', { dimms: [64, 32] }, ['memory', 'memory slot A2']],
    ['a missing module', { dimms: [64] }, ['memory', 'memory slot A2']],
    ['a slower link', { speedMbps: 10_000 }, ['ports ice 8086']],
    ['firmware', { firmware: ['0105', '0104'] }, ['disks CD8']],
  ]

  it.each(cases)('lists the differing parts, if any, for: %s', (_, other, found) => {
    expect(partDifferences(build(), build(other)).map(({ part }) => part)).toEqual(found)
  })
  it('names missing parts', () => {
    expect(partDifferences(build(), build({ dimms: [64] }))[1]).toEqual({
      part: 'memory slot A2',
      here: '64 GiB',
      there: '-',
    })
  })
})
