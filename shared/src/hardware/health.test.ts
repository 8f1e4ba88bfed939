import { describe, expect, it } from 'vitest'
import type { NetworkLink, PartHealth } from '../model/index.ts'
import { type CounterGrowth, grownWithin, updateCounterGrowth } from './growth.ts'
import {
  assessBmc,
  assessDisk,
  assessLink,
  assessMemoryModule,
  assessPciDevice,
  type BmcEvidence,
  type DiskEvidence,
} from './health.ts'

const told = ({ reasons, verdict }: PartHealth) => [verdict, ...reasons.map(({ code }) => code)]

describe('the health verdict of a disk', () => {
  const still = { mediaErrors: 0, reallocatedSectors: 0, crcErrors: 0 }
  const well: DiskEvidence = { states: ['live'], reading: {}, grown: still, wasHot: false }
  const cases: [what: string, evidence: Partial<DiskEvidence>, expected: readonly string[]][] = [
    ['no sign of a problem', {}, ['OK']],
    ['old errors that do not grow', { reading: { mediaErrors: 7, crcErrors: 90 } }, ['OK']],
    [
      'one new media error',
      { grown: { ...still, mediaErrors: 1 } },
      ['FAILING', 'disk-media-errors-grow'],
    ],
    ['a SMART failure prediction', { predictsFailure: true }, ['FAILING', 'disk-predicts-failure']],
    ['wear of 79 %', { reading: { wearUsedPercent: 79 } }, ['OK']],
    ['wear of 80 %', { reading: { wearUsedPercent: 80 } }, ['WARN', 'disk-wear-high']],
    ['wear of 95 %', { reading: { wearUsedPercent: 95 } }, ['FAILING', 'disk-worn-out']],
    ['few spare blocks', { reading: { sparePercent: 9 } }, ['FAILING', 'disk-spare-low']],
    [
      'no spare blocks and a spare threshold of zero',
      { reading: { sparePercent: 0 }, spareLimitPercent: 0 },
      ['OK'],
    ],
    ['pending sectors', { reading: { pendingSectors: 1 } }, ['WARN', 'disk-pending-sectors']],
    ['a bad cable', { grown: { ...still, crcErrors: 4 } }, ['WARN', 'disk-crc-errors-grow']],
    ['a high temperature', { wasHot: true }, ['WARN', 'disk-hot']],
    ['no SMART data', { silence: 'no smartctl' }, ['UNKNOWN', 'disk-silent']],
    ['one of two paths lost', { states: ['offline', 'running'] }, ['OK']],
    [
      'an offline state and no SMART data',
      { states: ['offline'], silence: 'no answer' },
      ['FAILED', 'disk-offline', 'disk-silent'],
    ],
  ]

  it.each(cases)(
    'has the matching severity and reasons for a disk with %s',
    (_, evidence, expected) => {
      expect(told(assessDisk('d', { ...well, ...evidence }))).toEqual(expected)
    },
  )
})

describe('the health verdict of hardware other than disks', () => {
  const module = { id: 'A1', correctableErrors: 900, uncorrectableErrors: 0, correctedWithinDay: 9 }
  const bmc: BmcEvidence = { critical: [], eventLogUsedPercent: 79 }
  const link = (more: Partial<NetworkLink>): NetworkLink => ({
    name: 'a',
    kind: 'PHYSICAL',
    ...more,
  })

  const port = (more: Partial<NetworkLink>, sibling: Partial<NetworkLink> = {}, losses = 0) =>
    assessLink('a', { link: link(more), siblings: [link(sibling)], lossesWithinHour: losses })

  const pci = (linkGts: number, linkWidth: number, maxLinkWidth: number) =>
    assessPciDevice('p', {
      device: { address: 'p', linkGts, linkWidth, maxLinkGts: 16, maxLinkWidth: 16 },
      port: { maxLinkGts: 16, maxLinkWidth },
    })

  const cases: [what: string, judged: PartHealth, expected: readonly string[]][] = [
    ['memory with few corrected errors', assessMemoryModule('A1', module), ['OK']],
    [
      'memory with a burst of corrected errors',
      assessMemoryModule('A1', { ...module, correctedWithinDay: 10 }),
      ['WARN', 'memory-corrected-errors'],
    ],
    [
      'memory with an uncorrected error',
      assessMemoryModule('A1', { ...module, uncorrectableErrors: 1 }),
      ['FAILING', 'memory-uncorrected-errors'],
    ],
    ['a link that flaps', port({ carrier: true }, {}, 5), ['WARN', 'link-flaps']],
    ['a link without a cable', port({ carrier: false }, { carrier: false }), ['OK']],
    [
      'a bond member without carrier',
      port({ carrier: false }, { carrier: true }),
      ['WARN', 'link-lost-in-bond'],
    ],
    [
      'a slow bond member',
      port({ speedMbps: 10_000 }, { speedMbps: 25_000 }),
      ['WARN', 'link-slow-in-bond'],
    ],
    ['half duplex', port({ duplex: 'HALF' }), ['WARN', 'link-half-duplex']],
    ['a PCI device in a slot with fewer lanes than it has', pci(16, 8, 8), ['OK']],
    ['a PCI device that lost lanes', pci(16, 4, 8), ['WARN', 'pci-link-narrow']],
    ['a PCI device below its maximum link speed', pci(8, 16, 16), ['WARN', 'pci-link-slow']],
    ['a management controller without complaints', assessBmc('bmc', bmc), ['OK']],
    [
      'a BMC with a failed power supply and a full event log',
      assessBmc('bmc', { critical: ['PS2 Status'], eventLogUsedPercent: 80 }),
      ['WARN', 'sensor-critical', 'event-log-full'],
    ],
  ]

  it.each(cases)('has the matching severity and reasons for %s', (_, judged, expected) =>
    expect(told(judged)).toEqual(expected),
  )
})

describe('tracking the growth of an error counter', () => {
  const HOUR = 3_600_000
  const after = (...values: readonly (readonly [hour: number, value: number])[]) =>
    values.reduce<CounterGrowth | undefined>(
      (known, [hour, value]) => updateCounterGrowth(known, value, hour * HOUR),
      undefined,
    )

  it('counts increases after the first sample, and forgets them after a day', () => {
    const known = after([0, 100], [1, 102], [20, 103])
    expect([1, 12, 24].map((hours) => grownWithin(known, hours * HOUR, 20 * HOUR))).toEqual([
      1, 1, 3,
    ])
    expect(grownWithin(after([0, 100], [1, 102], [25, 102]), 24 * HOUR, 25 * HOUR)).toBe(0)
  })
  it('starts again when the counter is reset', () => {
    expect(grownWithin(after([0, 100], [1, 3], [2, 5]), 24 * HOUR, 2 * HOUR)).toBe(2)
  })
  it('records a burst of increases as one entry, and adds no entry for an unchanged value', () => {
    const storm = after([0, 0], [0.01, 50], [0.02, 90], [0.03, 91])
    expect(storm?.steps).toHaveLength(1)
    expect(updateCounterGrowth(storm, 91, HOUR)).toBe(storm)
  })
})
