import { expect, it } from 'vitest'
import { planSwitchLabel } from './ovs-owner.ts'

const KUBE_OVN = { 'ovn.kubernetes.io/allocated': 'true' }
const OVN_KUBERNETES = { 'k8s.ovn.org/node-subnets': '{}' }

it.each([
  ['a network without OVN', {}, undefined, undefined],
  ['Kube-OVN', KUBE_OVN, undefined, 'kube-ovn'],
  ['OVN-Kubernetes', OVN_KUBERNETES, undefined, 'ovn-kubernetes'],
  ['Kube-OVN, already labelled', KUBE_OVN, 'kube-ovn', undefined],
  ['Kube-OVN, labelled as shared', KUBE_OVN, 'shared', undefined],
  ['Kube-OVN that is gone', {}, 'kube-ovn', null],
  ['Kube-OVN replacing OVN-Kubernetes', KUBE_OVN, 'ovn-kubernetes', 'kube-ovn'],
  ['no OVN, labelled as shared', {}, 'shared', undefined],
])(
  "sets, keeps or removes a node's Open vSwitch owner label to match its CNI plugin (case: %s)",
  (_, annotations, label, change) => {
    expect(planSwitchLabel({ metadata: { name: 'n', annotations } }, label, () => false)).toBe(
      change,
    )
  },
)

it('labels Open vSwitch as shared if a Kube-OVN node has no owner label yet and already has Keelson networks', () => {
  const node = { metadata: { name: 'n', annotations: KUBE_OVN } }
  expect(planSwitchLabel(node, undefined, () => true)).toBe('shared')
  expect(planSwitchLabel(node, 'kube-ovn', () => true)).toBeUndefined()
})
