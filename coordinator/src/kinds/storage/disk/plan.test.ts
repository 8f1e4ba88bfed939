import { expect, it } from 'vitest'
import { stablePath } from './plan.ts'

it("a disk's stable path is never its lvm-pv-uuid link, which disappears when the disk is wiped", () => {
  const label = '/dev/disk/by-id/lvm-pv-uuid-Xb3f'
  const wwn = '/dev/disk/by-id/wwn-0x5002'
  expect(stablePath({ kernelName: 'sdb', links: [label, wwn] })).toBe(wwn)
  expect(stablePath({ kernelName: 'sdb', links: [label] })).toBe('/dev/sdb')
})
