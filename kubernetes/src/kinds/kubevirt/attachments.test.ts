import { expect, it, vi } from 'vitest'
import type { ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { attachmentProblem, createDualAttachController } from './attachments.ts'
import type { KubeVirtVmi } from './objects.ts'

const held: KubeVirtVmi = {
  metadata: { name: 'web', namespace: 'shop', finalizers: ['keelson.io/dual-attach'] },
  spec: { volumes: [{ name: 'root', persistentVolumeClaim: { claimName: 'data' } }] },
  status: { phase: 'Failed' },
}

function on(nodeName: string, persistentVolumeName = 'pvc-1'): object {
  return { spec: { nodeName, source: { persistentVolumeName } } }
}

function worldWith(cached: readonly object[], listed = cached): ControllerContext {
  const byKind: Record<string, object> = {
    PersistentVolumeClaim: { 'shop/data': { spec: { volumeName: 'pvc-1' } } },
    VirtualMachineInstance: { 'shop/web': held },
    VolumeAttachment: cached,
  }

  return {
    api: { get: async () => ({}), list: async () => listed, patch: vi.fn() },
    now: () => 0,
    objects: ({ kind }: ObjectKind) => ({
      all: () => new Map(Object.entries(byKind[kind] ?? {})),
      onChange: () => undefined,
    }),
  } as never
}

it.each([
  ['stays while the disk is attached to two nodes', [on('a'), on('b')], undefined, 0],
  ['stays if only the cache lacks the second node', [on('a')], [on('a'), on('b')], 0],
  ['is removed once the disk is attached to one node', [on('a'), on('b', 'pvc-2')], undefined, 1],
])('the dual-attach finalizer of a failed VMI %s', async (_, cached, listed, patches) => {
  const world = worldWith(cached, listed)
  await createDualAttachController(world).reconcile('shop/web')
  expect(world.api.patch).toHaveBeenCalledTimes(patches)
})

it('reports the volume attachment problem that keeps a VM from restarting', async () => {
  const attachError = { message: 'rpc error: code = FailedPrecondition desc = it is in use' }
  const world = worldWith([{ ...on('b'), status: { attachError } }, on('a')])
  expect(await attachmentProblem(world, held)).toMatch('kubelet on a or b to release data')

  const next = { ...held, metadata: { name: 'web', namespace: 'shop' }, status: {} }
  expect(await attachmentProblem(world, next)).toBe('cannot attach data on b: it is in use')
  expect(await attachmentProblem(world, { ...held, status: { phase: 'Running' } })).toBe('')
})
