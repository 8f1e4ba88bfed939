import { expect, it } from 'vitest'
import { planHotplug } from './hotplug.ts'
import type { KubeVirtVmi } from './objects.ts'

const root = { name: 'root', claim: 'vm-disk-root' }
const extra = { name: 'extra', claim: 'vm-disk-extra' }
const fresh = { name: 'fresh', claim: 'vm-disk-fresh' }
const instance: KubeVirtVmi = {
  metadata: { name: 'web' },
  spec: {
    domain: { devices: { disks: [{ name: 'disk-root', disk: { bus: 'scsi' } }] } },
    volumes: [
      { name: 'disk-root', persistentVolumeClaim: { claimName: root.claim } },
      { name: 'disk-extra', persistentVolumeClaim: { claimName: extra.claim, hotpluggable: true } },
      {
        name: 'disk-manual',
        persistentVolumeClaim: { claimName: 'disk-manual', hotpluggable: true },
      },
    ],
  },
  status: { phase: 'Running', volumeStatus: [{ name: 'disk-leaving' }] },
}

it("adds a disk on virtio, or on the preference's bus", () => {
  const disks = [root, extra, fresh]
  expect(planHotplug({ disks }, instance)).toEqual({
    add: [{ ...fresh, bus: 'virtio' }],
    remove: [],
  })
  expect(planHotplug({ disks, preference: 'own' }, instance).add).toMatchObject([{ bus: 'scsi' }])
})

it.each([{ bus: 'sata' }, { isOptical: true }, { name: 'leaving' }])(
  'does not add %o',
  (change) => {
    expect(planHotplug({ disks: [{ ...fresh, ...change }] }, instance).add).toEqual([])
  },
)

it('removes only the disks that it has hotplugged', () => {
  for (const disks of [[], [{ ...extra, claim: 'another' }]]) {
    expect(planHotplug({ disks }, instance)).toEqual({ add: [], remove: ['disk-extra'] })
  }
})

it('leaves an instance alone until it runs', () => {
  const starting = { ...instance, status: { phase: 'Scheduling' } }
  expect(planHotplug({ disks: [fresh] }, starting)).toEqual({ add: [], remove: [] })
})
