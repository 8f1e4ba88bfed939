/** The suite of all drivers on volumes that own their space. It takes long: each one is zeroed. */
import { afterAll, beforeAll } from 'vitest'
import { storageDriverConformance } from '../../../agent/src/storage/pools/conformance/index.ts'
import { type Lab, startLab } from '../index.ts'
import { openHarnesses } from '../storage/remote.ts'

let lab: Lab
let harnesses: Awaited<ReturnType<typeof openHarnesses>>
beforeAll(async () => {
  lab = await startLab({ name: 'lvm-thick', hosts: 1, memoryMiB: 1280, disks: [] })
  harnesses = await openHarnesses(lab.host('n1'), ['dm_snapshot'])
})
afterAll(() => lab?.[Symbol.asyncDispose]())

storageDriverConformance('LVM of disks', 'LVM', () => harnesses.lvm('LVM', 'made'))
