import { expect, it } from 'vitest'
import { planSwitchLabel } from './ovs-owner.ts'

const KUBE_OVN = { 'ovn.kubernetes.io/allocated': 'true' }
const OVN_KUBERNETES = { 'k8s.ovn.org/node-subnets': '{}' }

it.each([
  ['a network without OVN', {}, undefined, undefined],
  ['Kube-OVN', KUBE_OVN, undefined, 'kube-ovn'],
  ['OVN-Kubernetes', OVN_KUBERNETES, undefined, 'ovn-kubernetes'],
  ['Kube-OVN, and told so', KUBE_OVN, 'kube-ovn', undefined],
  ['Kube-OVN, and somebody wants both', KUBE_OVN, 'shared', undefined],
  ['Kube-OVN that is gone', {}, 'kube-ovn', null],
  ['Kube-OVN after another', KUBE_OVN, 'ovn-kubernetes', 'kube-ovn'],
  ['nothing, and what somebody wrote', {}, 'shared', undefined],
])('knows whose the switch is: %s', (_, annotations, label, change) => {
  expect(planSwitchLabel({ metadata: { name: 'n', annotations } }, label, () => false)).toBe(change)
})

it('lets hosts go on that have networks of Keelson already', () => {
  const node = { metadata: { name: 'n', annotations: KUBE_OVN } }
  expect(planSwitchLabel(node, undefined, () => true)).toBe('shared')
  expect(planSwitchLabel(node, 'kube-ovn', () => true)).toBeUndefined()
})
