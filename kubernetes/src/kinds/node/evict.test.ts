import { VirtualMachine } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { Claim } from '../persistent-volume/index.ts'
import { type Attachment, needsEviction, podsToEvictFirst, type RunningPod } from './evict.ts'

const owner = (kind: string) => [{ apiVersion: 'apps/v1', kind, name: 'x', uid: '1' }]
const pod = (metadata: object, phase = 'Running') =>
  ({ metadata: { name: 'web', ...metadata }, status: { phase } }) as RunningPod

it.each([
  ['runs', pod({}), true],
  ['belongs to a StatefulSet', pod({ ownerReferences: owner('StatefulSet') }), true],
  ['belongs to a DaemonSet', pod({ ownerReferences: owner('DaemonSet') }), false],
  ['is static', pod({ annotations: { 'kubernetes.io/config.mirror': 'x' } }), false],
  ['has ended', pod({}, 'Succeeded'), false],
])(
  'a drain evicts all pods except DaemonSet, static and finished pods (case: the pod %s)',
  (_, one, expected) => {
    expect(needsEviction(one)).toBe(expected)
  },
)

it('a drain skips the pods and volume attachments of Keelson VMs, because the coordinator migrates those VMs', () => {
  const vm = VirtualMachine.fromPartial({ status: { disks: [{ volume: 'root' }] } })
  const launcher = pod({ labels: { 'keelson.io/machine': 'web' } })
  const attachment = (persistentVolumeName: string): Attachment => ({
    metadata: { name: persistentVolumeName },
    spec: { attacher: 'csi.keelson.io', nodeName: 'n1', source: { persistentVolumeName } },
  })

  const all = [[pod({}), launcher], ['data', 'root'].map(attachment)] as const
  expect(podsToEvictFirst(...all, new Map([['web', vm]]))).toEqual({
    pods: [pod({})],
    attached: [attachment('data')],
  })

  // The coordinator does not migrate a VM without a record, so its pod is evicted.
  expect(podsToEvictFirst(...all, new Map())).toEqual({ pods: all[0], attached: all[1] })
})

it('a drain does not wait for the helper pod or the attachment of a volume that is hotplugged into a Keelson VM', () => {
  const vms = new Map([['web', VirtualMachine.fromPartial({ status: {} })]])
  const launcher = pod({ uid: '1', labels: { 'keelson.io/machine': 'web' } })
  const hotplug = {
    ...pod({ namespace: 'shop', ownerReferences: owner('Pod') }),
    spec: { volumes: [{ persistentVolumeClaim: { claimName: 'extra' } }] },
  }

  const claims = new Map([['shop/extra', { spec: { volumeName: 'pvc-1' } } as Claim]])
  const attachment = { spec: { source: { persistentVolumeName: 'pvc-1' } } } as Attachment
  const first = (...pods: RunningPod[]) => podsToEvictFirst(pods, [attachment], vms, claims)
  expect(first(launcher, hotplug)).toEqual({ pods: [], attached: [] })
  expect(first(hotplug)).toEqual({ pods: [hotplug], attached: [attachment] })
})
