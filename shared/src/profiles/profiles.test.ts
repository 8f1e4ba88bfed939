import { describe, expect, it } from 'vitest'
import type {
  Dimm,
  FactExpectation,
  FactExpectations,
  HardwareSection,
  PhysicalDisk,
} from '../model/index.ts'
import { checkProfileFile, checkProfileSpec } from './check.ts'
import { findDeviations } from './compare.ts'
import { describeExpectation, matchesWildcard, meetsExpectation } from './expectation.ts'
import type { FactKind } from './facts.ts'
import { matchingProfiles, resolveProfile } from './resolve.ts'
import { API_VERSION } from './schema.ts'

const GIB = 2 ** 30

describe('a hardware expectation', () => {
  it.each<[FactKind, FactExpectation, unknown, boolean, string]>([
    ['Number', { is: 16 }, 16, true, '16'],
    ['Number', { is: 100, tolerancePercent: 3 }, 97, true, '100 ± 3 %'],
    ['Number', { is: 100, tolerancePercent: 3 }, 96, false, '100 ± 3 %'],
    ['Number', { min: 8, max: 10 }, 11, false, '8 to 10'],
    ['Bytes', { min: '1.9TB' }, 1_920_383_410_176, true, 'at least 1.7 TiB'],
    ['Bytes', { max: '64GiB' }, 64 * GIB + 1, false, 'at most 64 GiB'],
    ['Text', { is: ['Dell*', 'HPE'] }, 'Dell Inc.', true, 'Dell* or HPE'],
    ['Text', { is: 'HPE' }, 'HPE Inc.', false, 'HPE'],
    ['Text', { min: '2.3.5' }, '2.10.0', true, 'at least 2.3.5'],
    ['Text', { min: '0105' }, '0104', false, 'at least 0105'],
    ['Boolean', { is: true }, false, false, 'yes'],
    ['Words', { is: ['aes', 'avx2'] }, ['aes', 'avx', 'avx2'], true, 'aes, avx2'],
    ['Words', { is: ['aes', 'avx2'] }, ['aes'], false, 'aes, avx2'],
  ])(
    'of type %s, %j, is checked against the value %j (met: %s)',
    (kind, expectation, value, expected, text) => {
      expect(meetsExpectation(kind, expectation, value)).toBe(expected)
      expect(describeExpectation(kind, expectation)).toBe(text)
    },
  )

  it.each([
    ['*R660*', 'PowerEdge R660xs', true],
    ['a*b*c', 'a1b2c', true],
    ['a*a', 'a', false],
    ['a*ab*b', 'aab', false],
    ['plain', 'plain text', false],
    ['*', '', true],
  ])(
    'with the pattern %s is checked against the text "%s" (met: %s)',
    (pattern, text, expected) => {
      expect(matchesWildcard(pattern, text)).toBe(expected)
    },
  )
})

const meta = { collectMs: 1, status: 'OK', gaps: [], collectedAt: 0, sha256: '' } as const

function node(changes: {
  total?: number
  dimms?: Partial<Dimm>[]
  disks?: Partial<PhysicalDisk>[]
}) {
  const { dimms = [], disks = [], total } = changes
  return [
    {
      name: 'memory',
      meta: { name: 'memory', ...meta },
      facts: { dimms, emptySlots: [], hugePages: [], ...(total && { totalBytes: total }) },
    },
    { name: 'disks', meta: { name: 'disks', ...meta }, facts: { disks } },
  ] as unknown as readonly HardwareSection[]
}

const ROLES = { disks: { data: { transport: 'NVME' } } } as const
const nvme = (kernelName: string, firmware?: string) =>
  ({ kernelName, transport: 'NVME', ...(firmware && { firmware }) }) as const

describe('comparing a node with hardware profiles', () => {
  it.each<[string, FactExpectations, Parameters<typeof node>[0], string[]]>([
    [
      'accepts slightly less usable memory if the DIMMs cannot be read',
      { 'memory.installedBytes': '64GiB' },
      { total: 62.5 * GIB },
      [],
    ],
    [
      'reports half the expected memory even if the DIMMs cannot be read',
      { 'memory.installedBytes': { is: '64GiB', severity: 'block' } },
      { total: 31 * GIB },
      ['block memory.installedBytes: 31 GiB usable, expected 64 GiB'],
    ],
    [
      'only warns about an unknown fact, even with severity block',
      { 'cpu.cores': { is: 8, severity: 'block' } },
      {},
      ['warn cpu.cores: not known, expected 8'],
    ],
    [
      'counts the devices of a role',
      { 'disks.data.count': 2 },
      { disks: [nvme('nvme0n1'), { kernelName: 'sda', transport: 'SATA' }] },
      ['warn disks.data.count: 1, expected 2'],
    ],
    [
      'names the device that differs',
      { 'disks.data.firmware': { min: '0105', severity: 'info' } },
      { disks: [nvme('nvme0n1', '0105'), nvme('nvme1n1', '0104')] },
      ['info disks.data.firmware: 0104 (nvme1n1), expected at least 0105'],
    ],
    [
      'counts the devices per value if they should be identical',
      { 'memory.dimms.sizeBytes': { same: true } },
      { dimms: [{ sizeBytes: GIB }, { sizeBytes: 2 * GIB }, { sizeBytes: GIB }] },
      ['warn memory.dimms.sizeBytes: 2 × 1 GiB, 1 × 2 GiB, expected all the same'],
    ],
  ])('%s', (_, expectations, changes, expected) => {
    const found = findDeviations(ROLES, expectations, node(changes))
    expect(
      found.map((one) => `${one.severity} ${one.fact}: ${one.actual}, expected ${one.expected}`),
    ).toEqual(expected)
  })

  it('chooses the derived profile when the node matches both it and its base profile', () => {
    const specs = {
      wide: { match: { 'memory.dimms.count': { min: 1 } } },
      narrow: { extends: 'wide', match: { 'memory.dimms.count': 2 } },
      base: {},
    }

    const profiles = Object.keys(specs).map((name) =>
      resolveProfile(name, (one) => specs[one as keyof typeof specs]),
    )

    const names = (dimms: Partial<Dimm>[]) =>
      matchingProfiles(profiles, node({ dimms })).map(({ name }) => name)

    expect(names([{}, {}])).toEqual(['narrow'])
    expect(names([{}])).toEqual(['wide'])
    expect(names([])).toEqual([])
  })
})

describe('a hardware profile file', () => {
  const file = (spec: unknown, metadata: object = { name: 'bad' }) =>
    checkProfileFile(
      { apiVersion: API_VERSION, kind: 'HardwareProfile', metadata, spec },
      'bad.yaml',
    )

  it('is refused if it is invalid, with a list of all errors and suggested corrections', async () => {
    const spec = {
      expects: {},
      expect: {
        'cpu.cors': 4,
        'cpu.cores': 'many',
        'disks.data.count': { min: 1, severity: 'fatal' },
        'memory.dimms.count': { minimum: 1 },
      },
      disks: { data: { transprt: 'NVME' } },
      pools: { fast: { kind: 'LVM', disks: 'data', size: 1 } },
    }

    await expect(file(spec, { name: 'Bad', lables: {} })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: 'bad.yaml is not a hardware profile',
      details: expect.arrayContaining([
        'metadata: "lables" is not known; did you mean "labels"?',
        'spec: "expects" is not known; did you mean "expect"?',
        'spec → expect: "cpu.cors" is not known; did you mean "cpu.cores"?',
        'spec → expect → cpu.cores: must be a number or a mapping',
        'spec → expect → disks.data.count → severity: must be any of ["info","warn","block"].',
        expect.stringMatching(
          /^spec → expect → memory.dimms.count: "minimum" is not known; there are is/,
        ),
        'spec → disks → data: "transprt" is not known; did you mean "transport"?',
        'spec → pools → fast: "size" is not known; there are kind, disks, overcommitPercent, labels',
      ]),
    })
  })

  it('is refused if it is empty, with a list of the missing fields', async () => {
    const found = (value: unknown) => checkProfileFile(value, 'bad.yaml').catch((error) => error)
    expect((await found(null)).details).toEqual(['must be a mapping'])
    expect((await found({ metadata: { name: 'a' } })).details).toEqual([
      '"apiVersion" is missing',
      '"kind" is missing',
      '"spec" is missing',
    ])
  })

  it('has limits on its size, its description and the number of reported errors', async () => {
    const many = Object.fromEntries(Array.from({ length: 5_000 }, (_, n) => [`role-${n}`, {}]))
    await expect(file({ disks: many })).rejects.toThrow(
      /^bad.yaml has 7\d(\.\d)? KiB, but a hardware profile is limited to 64 KiB$/,
    )
    await expect(checkProfileSpec({ disks: many })).rejects.toThrow(/^the spec has 7/)
    await expect(file({ description: 'x'.repeat(1_001) })).rejects.toMatchObject({
      details: ['spec → description: String is too long (1001 > 1000).'],
    })

    const wrong = Object.fromEntries(Array.from({ length: 50 }, (_, n) => [`wrong-${n}`, 1]))
    const { details } = await file({ expect: wrong }).catch((error) => error)
    expect([details.length, details.at(-1)]).toEqual([21, '… and 30 more'])
  })

  it.each([
    [{ expect: { 'memory.installedBytes': '1.2.3GiB' } }, 'is not a size'],
    [{ reserve: { cpus: 1, memory: '1.2.3GiB' } }, 'is not a size'],
    [{ labels: { 'no label': 'x' } }, 'label'],
  ])('with %j is refused', async (spec, problem) => {
    await expect(checkProfileSpec(spec)).rejects.toThrow(problem)
  })
})
