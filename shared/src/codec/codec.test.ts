import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import * as api from '../api/index.ts'
import * as agent from '../gen/keelson/agent/v1/agent.ts'
import { codecName } from '../generator/fields.ts'
import { NO_RULES } from '../model/index.ts'
import { anyMessage, MESSAGES } from './fixture.ts'
import * as codecs from './index.ts'

const { ObjectMeta, PlacementPolicy, PlacementRules, VirtualMachineSpec } = api

const {
  agentMessageCodec,
  coordinatorMessageCodec,
  failureDomainModeCodec,
  flavorCodec,
  int64,
  objectMetaCodec,
  oneOf,
  placementPolicyCodec,
  placementRulesCodec,
  required,
  roleCodec,
  storagePoolKindCodec,
  time,
  unless,
  virtualMachineSpecCodec,
  watchTypeCodec,
  whatIfStepCodec,
} = codecs

const CODECS: Readonly<Record<string, unknown>> = {
  ...codecs,
  sessionRequestCodec: codecs.agentMessageCodec,
  sessionResponseCodec: codecs.coordinatorMessageCodec,
}

const GENERATED: Readonly<Record<string, unknown>> = { ...api, ...agent }

describe('converting a protobuf message to the domain model and back', () => {
  const cases = MESSAGES.filter((message) => codecName(message) in CODECS)
  it.each(cases)('leaves a $name message unchanged', async (message) => {
    const codec = CODECS[codecName(message)] as codecs.Codec<object, unknown>
    const { decode, encode } = GENERATED[message.name] as api.MessageFns<object>
    await fc.assert(
      fc.property(anyMessage(message), (value) => {
        const sent = decode(encode(value).finish())
        expect(codec.write(codec.read(sent, 'message'))).toEqual(sent)
      }),
      { numRuns: 20 },
    )
  })

  it('copies lists instead of sharing them', () => {
    const capabilities = ['file']
    const status = { ...api.NodeStatus.fromPartial({ phase: 1 }), capabilities }
    const read = codecs.nodeStatusCodec.read(status, 'status')
    codecs.nodeStatusCodec.write(read).capabilities.push('more')
    expect(capabilities).toEqual(['file'])
  })
})

describe('converting a protobuf message to the domain model', () => {
  const meta = () => ({ ...ObjectMeta.fromPartial({ name: 'a' }), createdAt: new Date(1) })
  const refused: [name: string, read: () => unknown, message: string][] = [
    [
      'a number that a double cannot hold',
      () => int64.read(2n ** 53n, 'spec.sizeBytes'),
      'spec.sizeBytes: 9007199254740992 does not fit 53 bits',
    ],
    [
      'a negative number beyond 53 bits',
      () => int64.read(-(2n ** 53n), 'x'),
      'does not fit 53 bits',
    ],
    [
      'a number deep in a message, with its path',
      () => objectMetaCodec.read({ ...meta(), generation: 2n ** 60n }, 'volume.meta'),
      'volume.meta.generation: 1152921504606846976 does not fit',
    ],
    ['an enum that is not set', () => roleCodec.read(0, 'role'), 'role: is missing'],
    [
      'an enum of a newer version',
      () => storagePoolKindCodec.read(99 as never, 'spec.kind'),
      'spec.kind: unknown value 99, probably from a newer release',
    ],
    ['the number for "unrecognized"', () => roleCodec.read(-1, 'role'), 'unknown value -1'],
    [
      'a newer word where none is allowed to be absent',
      () => unless(0, oneOf<number, string>({ 1: 'a' })).read(9, 'x'),
      'x: unknown value 9',
    ],
    [
      'a message that is missing',
      () => required(objectMetaCodec).read(undefined, 'node.meta'),
      'node.meta: is missing',
    ],
    ['a time that is missing', () => time.read(undefined, 'createdAt'), 'createdAt: timestamp is'],
    [
      'an affinity without a target',
      () =>
        placementRulesCodec.read(
          PlacementRules.fromPartial({ affinities: [{ relation: 1 }] }),
          'spec.rules',
        ),
      'spec.rules.affinities[0].target: is missing',
    ],
    [
      'a group without a relation',
      () =>
        placementRulesCodec.read(PlacementRules.fromPartial({ groups: [{ name: 'a' }] }), 'rules'),
      'rules.groups[0].relation: is missing',
    ],
    [
      'a taint effect that Kubernetes does not have',
      () =>
        placementRulesCodec.read(
          PlacementRules.fromPartial({ tolerations: [{ effect: 'Never' }] }),
          'rules',
        ),
      'rules.tolerations[0].effect: "Never" is not one of NoSchedule, PreferNoSchedule, NoExecute',
    ],
    [
      'a disk without a source',
      () =>
        virtualMachineSpecCodec.read(
          VirtualMachineSpec.fromPartial({ compute: {}, disks: [{ name: 'root' }] }),
          'spec',
        ),
      'spec.disks[0].source: is missing',
    ],
    [
      'a step in which nothing happens',
      () => whatIfStepCodec.read({ action: undefined }, 'steps[3]'),
      'steps[3].action: is missing',
    ],
    [
      'a flavor of nothing',
      () => flavorCodec.read({ name: 'x', demand: undefined }, 'flavors[1]'),
      'flavors[1].demand: is missing: virtualMachine or volume',
    ],
    [
      'a message of an agent that is newer',
      () => agentMessageCodec.read({ message: undefined }, 'message'),
      'message: unknown message from a newer agent',
    ],
    [
      'a message of a coordinator that is newer',
      () => coordinatorMessageCodec.read({ message: undefined }, 'message'),
      'message: unknown message, newer coordinator',
    ],
  ]

  it.each(refused)('refuses %s', (_name, read, message) => {
    expect(read).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }))
    expect(read).toThrow(message)
  })

  it('preserves the largest safe integer', () => {
    expect(int64.read(BigInt(Number.MAX_SAFE_INTEGER), 'x')).toBe(Number.MAX_SAFE_INTEGER)
    expect(int64.write(Number.MAX_SAFE_INTEGER)).toBe(9007199254740991n)
  })
})

describe('defaults and enums', () => {
  it('an unset failure-domain mode defaults to preferring different failure domains', () => {
    expect(failureDomainModeCodec.read(0, 'mode')).toBe('PreferDifferent')
    expect(failureDomainModeCodec.read(3, 'mode')).toBe('Same')
  })

  it('a VM and its rules get the defaults that the API documents', () => {
    const spec = virtualMachineSpecCodec.read(
      VirtualMachineSpec.fromPartial({
        compute: { devices: [{ resource: 'a.example/b' }] },
        disks: [{ name: 'root', source: { $case: 'volume', value: 'data' } }],
        rules: {
          affinities: [{ target: 3, relation: 2, names: ['a'] }],
          groups: [{ name: 'web', relation: 2 }],
          tolerations: [{}],
        },
      }),
      'spec',
    )

    expect(spec).toMatchObject({ runPolicy: 'Always', volumeLocality: 'Preferred' })
    expect(spec.evictionPolicy).toBe('Migrate')
    expect(spec.compute).toMatchObject({ cpuPolicy: 'Shared', numaPolicy: 'Any' })
    expect(spec.compute).toMatchObject({ cpuModel: 'host-model', architecture: 'amd64' })
    expect(spec.compute.devices).toEqual([{ resource: 'a.example/b', pciId: '', count: 1 }])
    expect(spec.disks[0]).toMatchObject({ bus: 'Virtio' })
    expect(spec.rules.affinities[0]).toMatchObject({ strength: 'Required', weight: 1 })
    expect(spec.rules.groups[0]).toMatchObject({ strength: 'Required', maximumPerDomain: 1 })
    expect(spec.rules.tolerations).toStrictEqual([{ key: '' }])

    const bare = virtualMachineSpecCodec.read(VirtualMachineSpec.fromPartial({ compute: {} }), 's')
    expect(bare.rules).toEqual(NO_RULES)
  })

  it('a placement policy defaults to cluster scope, one tolerated failure and the mode Off', () => {
    const message = PlacementPolicy.fromPartial({ guarantees: [{}] })
    expect(placementPolicyCodec.read(message, 'policy')).toEqual({
      scope: 'Cluster',
      name: '',
      version: 0,
      weights: {},
      guarantees: [{ failureDomain: '', losses: 1, mode: 'Off' }],
    })
  })

  it('a what-if step that adds nodes defaults to one node', () => {
    const action = { $case: 'addNodes' as const, value: { profile: 'p', count: 0, labels: {} } }
    expect(whatIfStepCodec.read({ action }, 'step')).toMatchObject({ count: 1 })
  })

  it('every watch event type has a distinct number', () => {
    const words = ['Added', 'Modified', 'Deleted', 'Bookmark'] as const
    const numbers = words.map((word) => watchTypeCodec.write(word))
    expect(new Set(numbers).size).toBe(words.length)
    expect(numbers.map((number) => watchTypeCodec.read(number, 'type'))).toEqual(words)
  })
})
