/** Requests at the edges of what can be said: each is answered or refused with the field's path. */
import {
  AffinityTarget,
  CpuPolicy,
  type DeepPartial,
  ExplainVirtualMachineRequest,
  ExplainVolumeRequest,
  GetCapacityRequest,
  RuleRelation,
  VerifyGuaranteesRequest,
  VirtualMachineDemand,
  VolumeDemand,
  WhatIfRequest,
} from '@keelson/shared/api'
import { placementReportCodec } from '@keelson/shared/codec'
import type { CallContext } from '@keelson/shared/grpc'
import { describe, expect, it } from 'vitest'
import { createPlacementFixture, GIB, type PlacementFixture } from '../../placement/fixture.ts'
import type { Term } from '../term.ts'
import { placementHandlers } from './index.ts'

const RACK = 'topology.kubernetes.io/rack'
const MIB = 2n ** 20n
const UINT64_MAX = 2n ** 64n - 1n
const VIEWER = {
  identity: { kind: 'user', name: 'ben', role: 'viewer' },
  method: 'keelson.v1.PlacementService.Test',
} as CallContext

/** The handlers over a state that is durable at once. */
function serve({ state }: PlacementFixture) {
  const pipeline = { state, settled: async () => undefined }
  const store = { status: async () => ({}) }
  return placementHandlers(() => ({ pipeline, store }) as unknown as Term)
}

function sceneOf(nodes: number): PlacementFixture {
  const scene = createPlacementFixture()
  for (let node = 0; node < nodes; node++) scene.node(`n${node}`, `r${node % 3}`)
  return scene
}

const small = { vcpus: 1, memoryBytes: 128n * MIB }
type Vm = DeepPartial<VirtualMachineDemand>
type Volume = DeepPartial<VolumeDemand>

/** The three questions that may be asked about a machine. */
function askAboutVm(scene: PlacementFixture, demand: Vm) {
  const api = serve(scene)
  const value = VirtualMachineDemand.fromPartial({ compute: small, ...demand })
  const flavor = { name: 'f', demand: { $case: 'virtualMachine' as const, value } }
  const explain = { subject: { $case: 'demand' as const, value } }
  const steps = [{ action: { $case: 'place' as const, value: { flavor, count: 2 } } }]
  return {
    explain: async () =>
      await api.explainVirtualMachine!(ExplainVirtualMachineRequest.fromPartial(explain), VIEWER),
    capacity: async () =>
      await api.getCapacity!(GetCapacityRequest.fromPartial({ flavors: [flavor] }), VIEWER),
    whatIf: async () => await api.whatIf!(WhatIfRequest.fromPartial({ steps }), VIEWER),
  }
}

function askAboutVolume(scene: PlacementFixture, demand: Volume) {
  const api = serve(scene)
  const value = VolumeDemand.fromPartial({ sizeBytes: BigInt(GIB), ...demand })
  const flavor = { name: 'f', demand: { $case: 'volume' as const, value } }
  const explain = { subject: { $case: 'demand' as const, value } }
  const steps = [{ action: { $case: 'place' as const, value: { flavor, count: 2 } } }]
  return {
    explain: async () =>
      await api.explainVolume!(ExplainVolumeRequest.fromPartial(explain), VIEWER),
    capacity: async () =>
      await api.getCapacity!(GetCapacityRequest.fromPartial({ flavors: [flavor] }), VIEWER),
    whatIf: async () => await api.whatIf!(WhatIfRequest.fromPartial({ steps }), VIEWER),
  }
}

const rule = {
  target: AffinityTarget.AFFINITY_TARGET_VOLUME,
  names: ['a'],
  relation: RuleRelation.RULE_RELATION_APART,
}

describe('validation of a placement request', () => {
  const vms: [what: string, demand: Vm, path: string][] = [
    ['no CPU', { compute: { ...small, vcpus: 0 } }, 'compute.vcpus: 0'],
    ['too many CPUs', { compute: { ...small, vcpus: 1025 } }, 'compute.vcpus: 1025'],
    ['no memory', { compute: { ...small, memoryBytes: 0n } }, 'compute.memory_bytes: 0'],
    ['half a MiB', { compute: { ...small, memoryBytes: MIB / 2n } }, 'compute.memory_bytes'],
    ['2^53', { compute: { ...small, memoryBytes: 2n ** 53n } }, 'compute.memoryBytes'],
    ['2^53 - 1', { compute: { ...small, memoryBytes: 2n ** 53n - 1n } }, 'compute.memory_bytes'],
    ['2^64 - 1', { compute: { ...small, memoryBytes: UINT64_MAX } }, 'compute.memoryBytes'],
    ['odd hugepages', { compute: { ...small, hugepageSizeBytes: 4096n } }, 'hugepage_size_bytes'],
    ['devices without a name', { compute: { ...small, devices: [{}] } }, 'compute.devices[0]'],
    [
      'billions of devices',
      { compute: { ...small, devices: [{ resource: 'a/b', count: 4e9 }] } },
      'compute.devices[0].count',
    ],
    ['an invalid node name', { rules: { nodes: ['Ä'] } }, 'rules.nodes[0]'],
    ['a malformed selector', { rules: { nodeSelector: 'a in (' } }, 'rules.node_selector'],
    ...[Number.NaN, -1, Infinity, -Infinity].map((weight): [string, Vm, string] => [
      `a weight of ${weight}`,
      { rules: { affinities: [{ ...rule, weight }] } },
      'rules.affinities[0].weight',
    ]),
    ['an invalid network name', { networks: ['a b'] }, 'networks[0]'],
    ['an invalid volume name', { volumes: ['x'.repeat(64)] }, 'volumes[0]'],
    ['a new volume without size', { newVolumes: [{}] }, 'new_volumes[0].size_bytes'],
  ]

  it.each(vms)('refuses a VM with %s, and names the invalid field', async (_what, demand, path) => {
    for (const ask of Object.values(askAboutVm(sceneOf(3), demand))) {
      await expect(ask()).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining(path),
      })
    }
  })

  const volumes: [what: string, demand: Volume, path: string][] = [
    ['no size', { sizeBytes: 0n }, 'size_bytes'],
    ['one block', { sizeBytes: 4096n }, 'size_bytes'],
    ['2^53 - 1 bytes', { sizeBytes: 2n ** 53n - 1n }, 'size_bytes'],
    ['2^64 - 1 bytes', { sizeBytes: UINT64_MAX }, 'sizeBytes'],
    ['nine replicas', { replicas: 9 }, 'replicas: 9'],
    ['billions of replicas', { replicas: 4_000_000_000 }, 'replicas: 4000000000'],
    ['an empty failure domain', { replicaRules: [{ failureDomain: '', mode: 1 }] }, 'replica_ru'],
    [
      '33 groups',
      { rules: { groups: Array(33).fill({ name: 'g', relation: 2 }) } },
      'rules.groups',
    ],
  ]

  it.each(volumes)(
    'refuses a volume with %s, and names the invalid field',
    async (_what, demand, path) => {
      for (const ask of Object.values(askAboutVolume(sceneOf(3), demand))) {
        await expect(ask()).rejects.toMatchObject({
          code: 'INVALID_ARGUMENT',
          message: expect.stringContaining(path),
        })
      }
    },
  )

  it('accepts a volume size that is not a whole number of blocks', async () => {
    const { explain } = askAboutVolume(sceneOf(3), { sizeBytes: MIB + 1n })
    expect((await explain()).report?.placeable).toBe(true)
  })
})

describe('a valid placement request that the cluster cannot satisfy', () => {
  const cases: [what: string, demand: Vm][] = [
    [
      '1024 CPUs',
      { compute: { ...small, vcpus: 1024, cpuPolicy: CpuPolicy.CPU_POLICY_DEDICATED } },
    ],
    ['64 TiB', { compute: { ...small, memoryBytes: 2n ** 46n } }],
    ['hugepages', { compute: { ...small, memoryBytes: 2n ** 30n, hugepageSizeBytes: 2n ** 30n } }],
    ['devices', { compute: { ...small, devices: [{ resource: 'acme.com/lamp', count: 64 }] } }],
    ['one NUMA node', { compute: { ...small, vcpus: 1024, numaPolicy: 2 } }],
    ['an unknown node', { rules: { nodes: ['nowhere'] } }],
    ['a selector that selects nothing', { rules: { nodeSelector: 'a=b' } }],
    ['a node required and excluded', { rules: { nodes: ['n0'], excludedNodes: ['n0'] } }],
    ['8 replicas', { newVolumes: [{ sizeBytes: MIB, replicas: 8 }] }],
  ]

  it.each(cases)(
    'gets a "not placeable" report instead of an error if it asks for %s',
    async (_what, demand) => {
      for (const nodes of [0, 1, 4]) {
        const { capacity, explain, whatIf } = askAboutVm(sceneOf(nodes), demand)
        const { report } = await explain()
        expect(report).toMatchObject({ placeable: false, summary: expect.stringMatching(/./) })

        const { flavors } = await capacity()
        for (const one of [
          flavors![0]!.now,
          flavors![0]!.withNodeLoss,
          flavors![0]!.withDomainLoss,
        ]) {
          expect([one?.count, one?.upperBound]).toEqual([0n, 0n])
        }

        const { results } = await whatIf()
        expect(results![0]!.summary).toMatch(/^0 of 2 × f placed/)
      }
    },
  )
})

describe('a what-if simulation', () => {
  type Steps = NonNullable<DeepPartial<WhatIfRequest>['steps']>
  const play = (steps: Steps) =>
    serve(sceneOf(3)).whatIf!(WhatIfRequest.fromPartial({ steps }), VIEWER)

  const fail = { action: { $case: 'failNode' as const, value: 'n0' } }
  const back = { action: { $case: 'returnNode' as const, value: 'n0' } }
  const add = (count: number, profile = 'ax42') => ({
    action: { $case: 'addNodes' as const, value: { profile, count } },
  })

  it('accepts a request with the maximum of 32 steps', async () => {
    const { results } = await play(Array.from({ length: 16 }, () => [fail, back]).flat())
    expect(results).toHaveLength(32)
  })

  const refused: [what: string, steps: Steps, code: string, message: string][] = [
    ['33 steps', Array(33).fill(fail), 'INVALID_ARGUMENT', 'steps: got 33'],
    ['no step', [], 'INVALID_ARGUMENT', 'steps: got 0'],
    ['100,000 nodes', [add(100_000)], 'INVALID_ARGUMENT', 'steps[0].add_nodes.count'],
    ['1,200 nodes in parts', [add(600), add(600)], 'INVALID_ARGUMENT', 'steps: 1200 nodes'],
    [
      'nodes of an unknown profile',
      [add(1, '__proto__')],
      'INVALID_ARGUMENT',
      'steps[0]: there is no',
    ],
    ['copies of an unknown node', [add(1, 'like:ghost')], 'NOT_FOUND', 'steps[0]: node "ghost"'],
    [
      'an unknown node',
      [fail, { action: { $case: 'drainNode', value: 'ghost' } }],
      'NOT_FOUND',
      'steps[1]: node "ghost" not found',
    ],
    ['a node that failed', [fail, fail], 'FAILED_PRECONDITION', 'steps[1]: n0 has already failed'],
  ]

  it.each(refused)('refuses %s', async (_what, steps, code, message) => {
    await expect(play(steps)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(message),
    })
  })
})

describe('request limits for failure guarantees and flavors', () => {
  const verify = (losses: number, times = 1) => {
    const guarantees = Array(times).fill({ failureDomain: RACK, losses, mode: 3 })
    return serve(sceneOf(40)).verifyGuarantees!(
      VerifyGuaranteesRequest.fromPartial({ guarantees }),
      VIEWER,
    )
  }

  it('a guarantee to survive the loss of more failure domains than exist is checked as the loss of all of them', async () => {
    const { checks } = await verify(16)
    expect(checks!.map(({ domains }) => domains)).toEqual([['r0', 'r1', 'r2']])
  })
  it('a request is refused if it has 17 guarantees, or a guarantee to survive billions of lost failure domains', async () => {
    await expect(verify(4_294_967_295)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('guarantees[0]: the guarantee about'),
    })
    await expect(verify(1, 17)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  const value = VirtualMachineDemand.fromPartial({ compute: small })
  const flavor = { name: 'f', demand: { $case: 'virtualMachine' as const, value } }
  const count = (flavors: number) =>
    serve(sceneOf(3)).getCapacity!(
      GetCapacityRequest.fromPartial({ flavors: Array(flavors).fill(flavor) }),
      VIEWER,
    )

  it('a request may have 64 flavors, but is refused with 65', async () => {
    const { flavors } = await count(64)
    expect(new Set(flavors!.map(({ now }) => now!.count)).size).toBe(1)
    await expect(count(65)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })
})

describe('in a cluster of 2000 nodes', () => {
  it('the report that explains why a VM cannot be placed is smaller than 64 kB', async () => {
    const scene = createPlacementFixture()
    const labels = Object.fromEntries(
      Array.from({ length: 50 }, (_, l) => [`l${l}`, 'x'.repeat(63)]),
    )

    for (let node = 0; node < 2_000; node++) {
      scene.node(`${'n'.repeat(50)}${node}`, `rack-${node}`, {
        labels: { ...labels, l0: `${node}` },
      })
    }

    const newVolumes = Array.from({ length: 8 }, () => ({ sizeBytes: 2n ** 50n, replicas: 8 }))
    const { explain } = askAboutVm(scene, { newVolumes })
    const { report } = await explain()
    expect(report!.placeable).toBe(false)

    const domain = placementReportCodec.read(report!, 'report')
    expect(
      JSON.stringify(domain, (_, v) => (typeof v === 'bigint' ? `${v}` : v)).length,
    ).toBeLessThan(64_000)
  })
})
