import type { NetworkLink } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { buildFabric, type WiredNode } from './fabric.ts'

const link = (name: string, at?: string, over: Partial<NetworkLink> = {}): NetworkLink => ({
  name,
  kind: 'PHYSICAL',
  adminUp: true,
  carrier: true,
  speedMbps: 25_000,
  master: 'bond0',
  ...(at && { neighbour: { chassisId: `id-${at}`, systemName: at, portId: '7' } }),
  ...over,
})

const bond: NetworkLink = { name: 'bond0', kind: 'BOND' }
const node = (name: string, ...links: readonly NetworkLink[]): WiredNode => ({
  name,
  isOnline: true,
  links: [bond, ...links],
  gaps: new Map([['links[b].carrier', 'it comes and goes']]),
})

const pair = (name: string, ...switches: readonly [string, string]) =>
  node(name, link('a', switches[0]), link('b', switches[1]))

it('the fabric view groups switches that serve the same bonds, and keeps two groups apart even if one miscabled node links them', () => {
  const { groups, withProblems, unknown } = buildFabric([
    pair('n10', 's1', 's2'),
    pair('n2', 's2', 's1'),
    pair('n3', 's3', 's4'),
    pair('n4', 's3', 's4'),
    pair('n5', 's1', 's3'),
  ])

  expect(
    groups.map(({ attachments, switches }) => [switches, attachments.map((one) => one.host)]),
  ).toEqual([
    [
      ['s1', 's2'],
      ['n2', 'n5', 'n10'],
    ],
    [
      ['s3', 's4'],
      ['n3', 'n4'],
    ],
  ])
  expect([...withProblems, ...unknown]).toEqual([])
})

it.each([
  ['no carrier', { carrier: false }],
  ['administratively down', { adminUp: false }],
  ['it comes and goes', { carrier: undefined }],
  ['1 Gbit/s', { speedMbps: 1_000 }],
] as const)('reports the problem "%s" on the affected link of a bond', (problem, over) => {
  const second = { ...link('b', 's2'), ...over } as NetworkLink
  const { withProblems } = buildFabric([node('n1', link('a', 's1'), second)])
  expect(withProblems.map(({ legs }) => legs.map((leg) => leg.problem))).toEqual([
    [undefined, problem],
  ])
})

it('reports a bond whose links all connect to the same switch, and lists nodes with unknown cabling', () => {
  const { groups, withProblems, unknown } = buildFabric([
    pair('n1', 's1', 's1'),
    node('n2', link('a'), link('b')),
    // A port that is free, and one that is in no bond.
    node(
      'n3',
      link('a', undefined, { carrier: false, master: '' }),
      link('c', 's9', { master: '' }),
    ),
  ])

  expect(withProblems.map(({ host: name, problem }) => [name, problem])).toEqual([
    ['n1', 'both links connect to s1'],
  ])
  expect(unknown.map(({ host: name }) => name)).toEqual(['n2'])
  expect(groups.map(({ attachments, switches }) => [switches, attachments[0]?.name])).toEqual([
    [['s1'], 'bond0'],
    [['s9'], 'c'],
  ])
})

it('the fabric view recognizes Open vSwitch bonds, and omits offline nodes from its list of problems', () => {
  const ovs = { bridge: 'br', port: 'uplink' }
  const links = [
    link('a', 's1', { master: 'ovs-system', ovs }),
    link('b', 's1', { master: 'ovs-system', ovs }),
  ]

  const off = { ...node('n1', ...links), isOnline: false }
  const { groups, withProblems } = buildFabric([off])
  expect(groups[0]?.attachments).toMatchObject([
    { name: 'uplink', problem: 'both links connect to s1', isOnline: false },
  ])
  expect(withProblems).toEqual([])
})
