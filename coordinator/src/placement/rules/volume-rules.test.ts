import { type AffinityRule, type GroupRule, RACK_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createPlacementFixture, GIB, type PlacementFixture, volumeDemand } from '../fixture.ts'
import { placeVolume } from '../place.ts'

/** Nodes a1 and a2 in rack a, b1 in rack b, and x1 without a rack. */
function fourNodes(): PlacementFixture {
  const scene = createPlacementFixture()
  for (const [name, rack] of [
    ['a1', 'a'],
    ['a2', 'a'],
    ['b1', 'b'],
    ['x1', ''],
  ] as const) {
    scene.node(name, rack)
  }

  return scene
}

const subject = { name: 'new', uid: 'new' }

/** The rule and reason that reject each node's pool "p"; empty if the pool is accepted. */
function verdicts(scene: PlacementFixture, demand = volumeDemand()): Record<string, string> {
  const { report } = placeVolume(scene.state, subject, demand, { explain: true, full: true })
  const own = report.nodes.filter(({ pool }) => pool === 'p')
  return Object.fromEntries(
    own.map(({ node, reason, rejectedBy }) => [
      node,
      rejectedBy === '' ? '' : `${rejectedBy}: ${reason}`,
    ]),
  )
}

const apart = (changes: Partial<AffinityRule> = {}): AffinityRule => ({
  target: 'Volume',
  names: ['db'],
  labelSelector: '',
  relation: 'Apart',
  failureDomain: RACK_LABEL,
  strength: 'Required',
  weight: 1,
  ...changes,
})

const group = (changes: Partial<GroupRule> = {}): GroupRule => ({
  name: 'web',
  relation: 'Apart',
  failureDomain: RACK_LABEL,
  strength: 'Required',
  maximumPerDomain: 1,
  ...changes,
})

type Case = readonly [
  name: string,
  prepare: (scene: PlacementFixture) => void,
  demand: ReturnType<typeof volumeDemand>,
  rejected: Readonly<Record<string, string>>,
]

const taint = (effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute') => ({
  spec: { taints: [{ key: 'gpu', value: 'yes', effect }] },
})

const nothing = () => undefined

const cases: readonly Case[] = [
  ['accepts all nodes if there are no rules', nothing, volumeDemand(), {}],
  [
    'rejects nodes that are not in the node list',
    nothing,
    volumeDemand({ rules: { nodes: ['a1', 'b1'] } }),
    {
      a2: 'selected-node: only a1, b1 may be used',
      x1: 'selected-node: only a1, b1 may be used',
    },
  ],
  [
    'rejects excluded nodes',
    nothing,
    volumeDemand({ rules: { excludedNodes: ['a1'] } }),
    { a1: 'excluded-node: node is excluded by the request' },
  ],
  [
    'rejects nodes that do not match the node selector',
    nothing,
    volumeDemand({ rules: { nodeSelector: `${RACK_LABEL}=b` } }),
    Object.fromEntries(
      ['a1', 'a2', 'x1'].map((node) => [
        node,
        `node-labels: node labels do not match "${RACK_LABEL}=b"`,
      ]),
    ),
  ],
  [
    'rejects nodes with a NoSchedule or NoExecute taint',
    (scene) => {
      scene.node('a1', 'a', taint('NoSchedule'))
      scene.node('a2', 'a', taint('NoExecute'))
      scene.node('b1', 'b', taint('PreferNoSchedule'))
    },
    volumeDemand(),
    {
      a1: 'taint: taint gpu=yes:NoSchedule is not tolerated',
      a2: 'taint: taint gpu=yes:NoExecute is not tolerated',
    },
  ],
  [
    'accepts a tainted node only if the toleration matches the effect',
    (scene) => {
      scene.node('a1', 'a', taint('NoSchedule'))
      scene.node('a2', 'a', taint('NoExecute'))
    },
    volumeDemand({ rules: { tolerations: [{ key: 'gpu', effect: 'NoSchedule' }] } }),
    { a2: 'taint: taint gpu=yes:NoExecute is not tolerated' },
  ],
  [
    'rejects offline and cordoned nodes',
    (scene) => {
      scene.node('a1', 'a', { status: { phase: 'Offline' } })
      scene.node('a2', 'a', { spec: { schedulable: false } })
    },
    volumeDemand(),
    {
      a1: 'node-online: node is Offline',
      a2: 'node-schedulable: node is not schedulable (cordoned)',
    },
  ],
  [
    'rejects nodes without DRBD for a replicated volume',
    (scene) => scene.node('a1', 'a', { status: { capabilities: [] } }),
    volumeDemand({ replicas: 2 }),
    { a1: 'replication: node cannot replicate (no DRBD), and 2 replicas are requested' },
  ],
  [
    'rejects a node without a rack label if the replicas must be in different racks',
    nothing,
    volumeDemand({
      replicas: 2,
      replicaRules: [{ failureDomain: RACK_LABEL, mode: 'Different', maximumPerDomain: 1 }],
    }),
    { x1: `failure-domain: node has no label ${RACK_LABEL}` },
  ],
  [
    'rejects a pool with too little provisionable space',
    (scene) => scene.volume('db', 95, ['a1']),
    volumeDemand(),
    { a1: 'space: needs 10 GiB, 5 GiB can be provisioned' },
  ],
  [
    'rejects a pool below the minimum free space of the policy',
    (scene) => {
      scene.policy({ minFreeDataPercent: 40 })
      scene.pool('a1', 'p', 100)
      const pool = scene.state.pools.get('a1/p')!
      const status = { ...pool.status, freeBytes: 30 * GIB }
      scene.write({ kind: 'pool', id: 'a1/p', value: { ...pool, status } })
    },
    volumeDemand(),
    { a1: 'data-floor: 30 GiB of 100 GiB physically free, the minimum is 40 %' },
  ],
  [
    'rejects a pool below the minimum free metadata space',
    (scene) => {
      scene.pool('a1', 'p', 100)
      const pool = scene.state.pools.get('a1/p')!
      const metadata = { metadataTotalBytes: 100 * 2 ** 20, metadataFreeBytes: 9 * 2 ** 20 }
      const status = { ...pool.status, ...metadata }
      scene.write({ kind: 'pool', id: 'a1/p', value: { ...pool, status } })
    },
    volumeDemand(),
    {
      a1: 'metadata-floor: 9 MiB of 100 MiB of pool metadata space free, the minimum is 10 %',
    },
  ],
  [
    "rejects every node in an existing volume's rack if the new volume has rack-level anti-affinity with that volume",
    (scene) => scene.volume('db', 1, ['a1']),
    volumeDemand({ rules: { affinities: [apart()] } }),
    {
      a1: 'affinity: anti-affinity with volume/db, which is on rack=a',
      a2: 'affinity: anti-affinity with volume/db, which is on rack=a',
      x1: `affinity: node has no label ${RACK_LABEL}, which an anti-affinity rule needs`,
    },
  ],
  [
    'ignores anti-affinity with a volume that does not exist',
    nothing,
    volumeDemand({ rules: { affinities: [apart()] } }),
    {},
  ],
  [
    'accepts only the node of a VM if the volume has a required affinity with that VM',
    (scene) => scene.vm('web', 'b1'),
    volumeDemand({
      rules: {
        affinities: [
          apart({
            target: 'VirtualMachine',
            names: ['web'],
            relation: 'Together',
            failureDomain: '',
          }),
        ],
      },
    }),
    Object.fromEntries(
      ['a1', 'a2', 'x1'].map((node) => [node, 'affinity: affinity with vm/web, which is on b1']),
    ),
  ],
  [
    "respects an existing volume's anti-affinity with the new volume",
    (scene) =>
      scene.volume('db', 1, ['b1'], {
        affinities: [apart({ names: ['new'], failureDomain: '' })],
      }),
    volumeDemand(),
    { b1: 'affinity: volume/db on b1 has anti-affinity with it' },
  ],
  [
    "rejects nodes that hold another tenant's volumes if the new volume has anti-affinity with that tenant",
    (scene) => scene.volume('db', 1, ['b1'], { tenant: 'blue' }),
    volumeDemand({
      tenant: 'red',
      rules: { affinities: [apart({ target: 'Tenant', names: ['blue'], failureDomain: '' })] },
    }),
    { b1: 'affinity: anti-affinity with volume/db, which is on b1' },
  ],
  [
    'accepts all nodes if an anti-affinity is only preferred',
    (scene) => scene.volume('db', 1, ['a1']),
    volumeDemand({ rules: { affinities: [apart({ strength: 'Preferred' })] } }),
    {},
  ],
  [
    'rejects a rack that already has a member of the anti-affinity group',
    (scene) => scene.volume('db', 1, ['a1'], { groups: [group()] }),
    volumeDemand({ rules: { groups: [group()] } }),
    {
      a1: 'group: rack=a has 1 of group "web", at most 1 allowed',
      a2: 'group: rack=a has 1 of group "web", at most 1 allowed',
      x1: `group: node has no label ${RACK_LABEL}, which group "web" needs`,
    },
  ],
  [
    'accepts a rack that is below the member limit of the anti-affinity group',
    (scene) => scene.volume('db', 1, ['a1'], { groups: [group({ maximumPerDomain: 2 })] }),
    volumeDemand({ rules: { groups: [group({ maximumPerDomain: 2 })] } }),
    { x1: `group: node has no label ${RACK_LABEL}, which group "web" needs` },
  ],
  [
    'rejects nodes without a member of the affinity group',
    (scene) =>
      scene.volume('db', 1, ['b1'], {
        groups: [group({ relation: 'Together', failureDomain: '' })],
      }),
    volumeDemand({ rules: { groups: [group({ relation: 'Together', failureDomain: '' })] } }),
    Object.fromEntries(
      ['a1', 'a2', 'x1'].map((node) => [
        node,
        `group: affinity group "web" has no member on ${node}`,
      ]),
    ),
  ],
  [
    "ignores another tenant's group of the same name",
    (scene) => scene.volume('db', 1, ['a1'], { tenant: 'blue', groups: [group()] }),
    volumeDemand({ rules: { groups: [group({ failureDomain: '' })] } }),
    {},
  ],
]

describe('volume placement', () => {
  it.each(cases)('%s', (_name, prepare, demand, rejected) => {
    const scene = fourNodes()
    prepare(scene)
    expect(verdicts(scene, demand)).toEqual({ a1: '', a2: '', b1: '', x1: '', ...rejected })
  })

  it('chooses a fuller node over emptier nodes that have a PreferNoSchedule taint', () => {
    const scene = fourNodes()
    for (const node of ['a1', 'a2', 'x1']) scene.node(node, 'a', taint('PreferNoSchedule'))
    scene.volume('db', 50, ['b1'])

    const { places, report } = placeVolume(scene.state, subject, volumeDemand(), { explain: true })
    expect(places.map(({ node }) => node)).toEqual(['b1'])

    const parts = report.nodes.map(({ node, scores }) => [
      node,
      scores.find(({ name }) => name === 'preference')?.value,
    ])

    expect(Object.fromEntries(parts)).toEqual({ a1: 0, a2: 0, b1: 1, x1: 0 })
  })

  it('treats nodes without a rack label as one rack and warns about them, if missingLabelAction is Warn', () => {
    const scene = fourNodes()
    scene.node('x2', '')
    scene.policy({ missingLabelAction: 'Warn' })

    const rule = { failureDomain: RACK_LABEL, mode: 'Different' as const, maximumPerDomain: 1 }
    const place = (replicas: number) =>
      placeVolume(scene.state, subject, volumeDemand({ replicas, replicaRules: [rule] }), {
        explain: false,
      })

    const { places, report } = place(3)
    expect(places.length).toBe(3)
    expect(places.filter(({ node }) => node.startsWith('x')).length).toBe(1)
    expect(report.summary).toContain(`2 nodes without label ${RACK_LABEL} count as one rack`)
    expect(place(4).report.summary).toContain('4 replicas need 4 racks, 3 exist')
  })

  it('puts at most maximumPerDomain replicas in a failure domain', () => {
    const scene = fourNodes()
    const rule = { failureDomain: RACK_LABEL, mode: 'Different' as const, maximumPerDomain: 2 }
    const demand = volumeDemand({ replicas: 3, replicaRules: [rule] })
    const { places } = placeVolume(scene.state, subject, demand, { explain: false })
    expect(places.map(({ node }) => node).sort()).toEqual(['a1', 'a2', 'b1'])
  })

  it('fails with an error naming both volumes if two members of a placement group state different rules for the group', () => {
    const scene = fourNodes()
    scene.volume('db', 1, ['a1'], { groups: [group()] })
    const demand = volumeDemand({ rules: { groups: [group({ maximumPerDomain: 2 })] } })
    expect(() => placeVolume(scene.state, subject, demand, { explain: false })).toThrow(
      expect.objectContaining({
        code: 'FAILED_PRECONDITION',
        message:
          'volume/new and volume/db state different rules for group "web": maximumPerDomain is 2 and 1',
      }),
    )
  })
})

describe('the placement report explains why a volume can never be placed when', () => {
  const both = { nodes: ['a1'], excludedNodes: ['a1'] }
  const contradictions: readonly [string, ReturnType<typeof volumeDemand>, string][] = [
    [
      'a node is both required and excluded',
      volumeDemand({ rules: both }),
      'node a1 is both required and excluded',
    ],
    [
      'a group allows no members per failure domain',
      volumeDemand({ rules: { groups: [group({ maximumPerDomain: 0 })] } }),
      'group "web" allows 0 members in a domain',
    ],
    [
      'affinity and anti-affinity have the same target',
      volumeDemand({ rules: { affinities: [apart(), apart({ relation: 'Together' })] } }),
      'its rules require both the same rack as db and a different one',
    ],
    [
      'the replicas need more racks than exist',
      volumeDemand({
        replicas: 3,
        replicaRules: [{ failureDomain: RACK_LABEL, mode: 'Different', maximumPerDomain: 1 }],
      }),
      '3 replicas need 3 racks, 2 exist',
    ],
    [
      'the replicas must share a rack, but no rack has enough nodes',
      volumeDemand({
        replicas: 3,
        replicaRules: [{ failureDomain: RACK_LABEL, mode: 'Same', maximumPerDomain: 1 }],
      }),
      '3 replicas in one rack need 3 nodes there, the largest has 2',
    ],
    [
      'there are more replicas than nodes',
      volumeDemand({ replicas: 5 }),
      '5 replicas need 5 nodes with pools, there are 4',
    ],
    [
      'the volume is larger than any pool',
      volumeDemand({ sizeBytes: 150 * GIB }),
      '150 GiB is more than the largest pool can provision, a1/p with 100 GiB; all pools together have 400 GiB, but a replica must fit in one pool',
    ],
  ]

  it.each(contradictions)('%s', (_name, demand, sentence) => {
    const { places, report } = placeVolume(fourNodes().state, subject, demand, { explain: false })
    expect(places).toEqual([])
    expect(report.summary).toContain(sentence)
  })
})
