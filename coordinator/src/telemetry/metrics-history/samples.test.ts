import { type HardwareReadings, NO_METRICS } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createPopulatedWorld, helloOf, vmSpec } from '../../testing/index.ts'
import { collectSamples } from './samples.ts'

const metrics: HardwareReadings = {
  node: 'n0',
  collectedAt: 1,
  uptimeSeconds: 5,
  ...NO_METRICS,
  load: { oneMinute: 0.123456789, fiveMinutes: 1, fifteenMinutes: 2 },
  memory: { totalBytes: 2 ** 38, freeBytes: 7, availableBytes: 123_456_789_012 },
  numa: [{ id: 0, freeBytes: 5, hugePages: [] }],
  links: [{ name: 'eth0', carrierChanges: 2 }],
  disks: [{ uid: 'serial:a', collectedAt: 1, temperatureCelsius: 31, powerOnHours: 9_000 }],
  memoryModules: [{ id: 'A1', correctableErrors: 3, uncorrectableErrors: 0 }],
  bmc: {
    collectedAt: 1,
    sensors: [
      { name: 'Inlet Temp', value: 22.5, unit: 'degrees C' },
      { name: 'Fan1', value: 7_000, unit: 'RPM' },
      { name: 'Pwr', value: 412, unit: 'Watts' },
    ],
  },
}

it('selected node metrics are sampled with seven digits of precision, and a disconnected node yields no samples', () => {
  const state = createClusterState()
  const n0 = { meta: { name: 'n0', uid: 'u0' } }
  const n1 = { meta: { name: 'n1', uid: 'u1' } }
  state.apply(
    [n0, n1].map((value) => ({ kind: 'node', id: value.meta.name, value }) as never),
    1,
  )

  const samples = [...collectSamples(state, (node) => (node === 'n0' ? metrics : undefined))]
  expect(samples.map(({ of }) => of)).toEqual(['node/u0'])

  const [{ names = [], numbers = [] } = {}] = samples
  expect(Object.fromEntries(names.map((name, index) => [name, numbers[index]]))).toEqual({
    'load.oneMinute': 0.1234568,
    'load.fiveMinutes': 1,
    'load.fifteenMinutes': 2,
    'memory.totalBytes': 274_877_900_000,
    'memory.availableBytes': 123_456_800_000,
    'links[eth0].carrierChanges': 2,
    'disks[serial:a].temperatureCelsius': 31,
    'memoryModules[A1].correctableErrors': 3,
    'memoryModules[A1].uncorrectableErrors': 0,
    'bmc.sensors[Inlet Temp].value': 22.5,
    'bmc.sensors[Pwr].value': 412,
  })
})

it("samples a VM's usage as its node reports it", () => {
  const { run, state } = createPopulatedWorld()
  run('RecordHello', 'n0', { hello: helloOf('n0'), address: '10.0.0.1' })
  run('CreateVirtualMachine', 'web', {
    name: 'web',
    labels: {},
    spec: vmSpec({}),
    volumeUids: [],
  })

  const { uid } = state.virtualMachines.get('web')!.meta
  const counters = { diskReadBytes: 0, diskWrittenBytes: 0, diskReads: 0, diskWrites: 0 }
  const rates = {
    cpus: 1.2345,
    diskReadBytesPerSecond: 1_234.5,
    diskWrittenBytesPerSecond: 0,
    diskReadsPerSecond: 1,
    diskWritesPerSecond: 0,
    receivedBytesPerSecond: 0,
    sentBytesPerSecond: 0,
  }

  const used = { ...counters, cpuSeconds: 9, memoryBytes: 9, receivedBytes: 0, sentBytes: 0, rates }
  const machines = { collectedAt: 1, machines: [{ uid, ...used }] }
  const samples = [...collectSamples(state, () => ({ ...metrics, machines }))]
  const { names = [], numbers = [] } = samples.find(({ of }) => of === `vm/${uid}`) ?? {}
  expect(Object.fromEntries(names.map((name, index) => [name, numbers[index]]))).toMatchObject({
    'used.cpuMillis': 1_200,
    'disks.readBytesPerSecond': 1_200,
    'disks.writtenBytesPerSecond': 0,
    'networks.receivedBytesPerSecond': 0,
    'networks.sentBytesPerSecond': 0,
  })
  expect(names).not.toContain('used.memoryBytes')
})
