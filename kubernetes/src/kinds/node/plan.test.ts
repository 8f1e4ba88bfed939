import { ConditionStatus, Node } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { keelsonNodeName } from './node-mapping.ts'
import { type KubeNode, planNodePatch } from './plan.ts'

const RACK = 'topology.kubernetes.io/rack'
const host = (isSound: boolean) =>
  Node.fromPartial({
    meta: { name: 'n1', labels: { [RACK]: 'r1', own: 'x' } },
    spec: { profile: 'storage' },
    status: {
      conditions: [
        {
          type: 'Sound',
          status: isSound
            ? ConditionStatus.CONDITION_STATUS_TRUE
            : ConditionStatus.CONDITION_STATUS_FALSE,
        },
      ],
    },
  })

const node = (labels: Record<string, string>, taints?: KubeNode['spec']['taints']): KubeNode => ({
  metadata: { name: 'web-1', resourceVersion: '7', labels },
  spec: taints ? { taints } : {},
})

const SAID = { 'keelson.io/host': 'n1', 'keelson.io/hardware-profile': 'storage', [RACK]: 'r1' }

it('says what is known, and nothing twice', () => {
  expect(planNodePatch(node({}), host(true))).toEqual({ metadata: { labels: SAID } })
  expect(planNodePatch(node({ ...SAID, other: 'y' }), host(true))).toBeUndefined()

  // Where a cloud has said which rack it is, that counts.
  expect(planNodePatch(node({ ...SAID, [RACK]: 'b' }), host(true))).toBeUndefined()
})

it('takes back what it said of a host that is gone', () => {
  const labels = { 'keelson.io/host': null, 'keelson.io/hardware-profile': null }
  expect(planNodePatch(node(SAID), undefined)).toEqual({ metadata: { labels } })
})

it('keeps pods away from unsound hosts, and leaves other taints alone', () => {
  const other = { key: 'other', effect: 'NoExecute' }
  const unsound = { key: 'keelson.io/unsound', effect: 'NoSchedule' }
  const change = (taints: KubeNode['spec']['taints'] & {}) => ({
    metadata: { labels: {}, resourceVersion: '7' },
    spec: { taints },
  })

  expect(planNodePatch(node(SAID, [other]), host(false))).toEqual(change([other, unsound]))
  expect(planNodePatch(node(SAID, [other, unsound]), host(false))).toBeUndefined()
  expect(planNodePatch(node(SAID, [unsound, other]), host(true))).toEqual(change([other]))
})

it('gives up the pods of a dead host, until it is heard again', () => {
  const ours = { key: 'node.kubernetes.io/out-of-service', value: 'keelson', effect: 'NoExecute' }
  const taints = (node: object | undefined) => (node as KubeNode | undefined)?.spec.taints
  expect(taints(planNodePatch(node(SAID), host(true), true))).toEqual([ours])
  expect(planNodePatch(node(SAID, [ours]), host(true), true)).toBeUndefined()
  expect(taints(planNodePatch(node(SAID, [ours]), host(true), false))).toEqual([])

  // What a person said is theirs to take back.
  const theirs = { ...ours, value: 'nodeshutdown' }
  for (const isOut of [true, false]) {
    expect(planNodePatch(node(SAID, [theirs]), host(true), isOut)).toBeUndefined()
  }
})

it('finds the host of a node by what its agent said, or by its name', () => {
  const drivers = [{ name: 'csi.keelson.io', nodeID: 'n1' }]
  const there = new Map([['web-1', { metadata: { name: 'web-1' }, spec: { drivers } }]])
  expect(keelsonNodeName('web-1', there)).toBe('n1')
  expect(keelsonNodeName('n2', there)).toBe('n2')
})
