import { expect, it } from 'vitest'
import { stablePath } from './plan.ts'

it('does not name a disk after the LVM label that a wipe removes', () => {
  const label = '/dev/disk/by-id/lvm-pv-uuid-Xb3f'
  const wwn = '/dev/disk/by-id/wwn-0x5002'
  expect(stablePath({ kernelName: 'sdb', links: [label, wwn] })).toBe(wwn)
  expect(stablePath({ kernelName: 'sdb', links: [label] })).toBe('/dev/sdb')
})
