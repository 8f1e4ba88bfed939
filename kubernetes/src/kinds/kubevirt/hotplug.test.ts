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

it("hotplugs a disk on the virtio bus by default, or on the bus of the VM's KubeVirt preference", () => {
  const disks = [root, extra, fresh]
  expect(planHotplug({ disks }, instance)).toEqual({
    add: [{ ...fresh, bus: 'virtio' }],
    remove: [],
  })
  expect(planHotplug({ disks, preference: 'own' }, instance).add).toMatchObject([{ bus: 'scsi' }])
})

it.each([{ bus: 'sata' }, { isOptical: true }, { name: 'leaving' }])(
  'does not hotplug a SATA disk, an optical disk or a disk that is still being unplugged: %o',
  (change) => {
    expect(planHotplug({ disks: [{ ...fresh, ...change }] }, instance).add).toEqual([])
  },
)

it('unplugs only the disks that Keelson itself has hotplugged', () => {
  for (const disks of [[], [{ ...extra, claim: 'another' }]]) {
    expect(planHotplug({ disks }, instance)).toEqual({ add: [], remove: ['disk-extra'] })
  }
})

it('neither adds nor removes disks until the VMI is running', () => {
  const starting = { ...instance, status: { phase: 'Scheduling' } }
  expect(planHotplug({ disks: [fresh] }, starting)).toEqual({ add: [], remove: [] })
})
