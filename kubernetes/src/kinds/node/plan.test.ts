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

it('adds missing node labels, and keeps an existing rack label', () => {
  expect(planNodePatch(node({}), host(true))).toEqual({ metadata: { labels: SAID } })
  expect(planNodePatch(node({ ...SAID, other: 'y' }), host(true))).toBeUndefined()

  // A rack label that a cloud provider has set takes precedence.
  expect(planNodePatch(node({ ...SAID, [RACK]: 'b' }), host(true))).toBeUndefined()
})

it("removes Keelson's labels when the Keelson node is deleted", () => {
  const labels = { 'keelson.io/host': null, 'keelson.io/hardware-profile': null }
  expect(planNodePatch(node(SAID), undefined)).toEqual({ metadata: { labels } })
})

it('taints a node while it is unhealthy, and leaves other taints alone', () => {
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

it('taints a fenced node as out of service until it returns', () => {
  const ours = { key: 'node.kubernetes.io/out-of-service', value: 'keelson', effect: 'NoExecute' }
  const taints = (node: object | undefined) => (node as KubeNode | undefined)?.spec.taints
  expect(taints(planNodePatch(node(SAID), host(true), true))).toEqual([ours])
  expect(planNodePatch(node(SAID, [ours]), host(true), true)).toBeUndefined()
  expect(taints(planNodePatch(node(SAID, [ours]), host(true), false))).toEqual([])

  // A taint that an administrator has set is left alone.
  const theirs = { ...ours, value: 'nodeshutdown' }
  for (const isOut of [true, false]) {
    expect(planNodePatch(node(SAID, [theirs]), host(true), isOut)).toBeUndefined()
  }
})

it('maps a Kubernetes node to a Keelson node by its CSI node ID, and falls back to the node name', () => {
  const drivers = [{ name: 'csi.keelson.io', nodeID: 'n1' }]
  const there = new Map([['web-1', { metadata: { name: 'web-1' }, spec: { drivers } }]])
  expect(keelsonNodeName('web-1', there)).toBe('n1')
  expect(keelsonNodeName('n2', there)).toBe('n2')
})
