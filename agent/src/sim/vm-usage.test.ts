import type { DesiredItem } from '@keelson/shared/model'
import { MINIMAL_VM } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { simulateVmUsage } from './vm-usage.ts'

const UID = '0b5c4f6e-0d8e-4c36-9d35-6a4f2f7a1c11'
const vm = (uid: string, isRunning: boolean): DesiredItem => ({
  kind: 'machine',
  uid,
  intent: 'Present',
  spec: {
    ...MINIMAL_VM,
    isRunning,
    vcpus: 4,
    memoryBytes: 2 ** 32,
    interfaces: [
      {
        name: 'eth0',
        macAddress: '02:00:00:00:00:01',
        bridge: 'br0',
        mtuBytes: 0,
        port: `${uid}-eth0`,
      },
    ],
  },
})

it('the usage counters of a running simulated VM never decrease, and its network port counts the bytes that the VM sent', () => {
  const useOf = simulateVmUsage()
  const items = [vm(UID, true), vm('off', false)]
  let last = { cpuSeconds: -1, sentBytes: -1, diskReads: -1 }
  for (let minute = 0; minute < 60; minute++) {
    const { machines, ports } = useOf(items, minute * 60_000)
    const [seen, ...others] = machines!.machines
    expect(others).toEqual([])
    expect(seen!.cpuSeconds).toBeLessThanOrEqual(minute * 60 * 4)

    for (const counter of ['cpuSeconds', 'sentBytes', 'diskReads'] as const) {
      expect(seen![counter]).toBeGreaterThanOrEqual(last[counter])
    }

    last = seen!
    expect(ports!.ports).toMatchObject([{ id: `${UID}-eth0`, sentBytes: seen!.sentBytes }])
  }

  expect(last.cpuSeconds).toBeGreaterThan(0)
  expect(useOf(items, 59.5 * 60_000).ports).toBeUndefined()
  expect(useOf([], 3_700_000).machines?.machines).toEqual([])
})
