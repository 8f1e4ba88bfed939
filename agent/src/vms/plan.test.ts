import { describe, expect, it } from 'vitest'
import type { DomainPowerState, ObservedVmDisk, ShutoffReason } from './libvirt/domain-state.ts'
import { renderDomain } from './libvirt/domain-xml.ts'
import { assignLayout } from './libvirt/layout.ts'
import { logShowsOomKill, oomScoresByPriority } from './oom.ts'
import { planCrash, planThaw, planVm } from './plan.ts'
import type { VmPlanInput } from './plan-context.ts'
import { planWatchdog } from './plan-fencing.ts'
import type { VmRunRecord } from './records.ts'
import { readVmSpec, type VmSpec } from './spec.ts'

const uid = '00000000-0000-4000-8000-000000000001'
const spec: VmSpec = {
  name: 'web',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 2 ** 27,
  cpuModel: 'host-model',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [],
  disks: [],
  stopSeconds: 30,
}

const node = {
  deviceDirectory: '/run/volumes',
  consoleDirectory: '/run/machines',
  virtualization: 'kvm' as const,
  machineTypes: ['pc-q35-7.2'],
  kernelBridges: new Set<string>(),
}

const NOW = 1_000_000

/** The plan for a VM whose libvirt definition is up to date. */
function plan(
  power: DomainPowerState,
  record: VmRunRecord,
  change: Partial<VmSpec> = {},
  more: Partial<VmPlanInput> = {},
  disks: readonly ObservedVmDisk[] = [],
) {
  const wanted = { ...spec, ...change }
  const layout = assignLayout(wanted, [], node.machineTypes)
  const { metadata } = renderDomain(uid, wanted, layout, node)
  const { compute } = metadata
  const size = { vcpus: 1, maxVcpus: 4, memoryBytes: 2 ** 27, maxMemoryBytes: 2 ** 29 }
  const devices = {
    disks,
    nics: [],
    faults: new Map(),
    links: [],
    hasAgent: false,
    isEmulated: false,
  }

  const observed = { power, metadata, compute, size, layout, ...devices }
  const situation: VmPlanInput = {
    uid,
    wanted,
    observed,
    record,
    bootId: 'boot-2',
    now: NOW,
    volumes: new Map(),
    host: node,
    ...more,
  }

  return planWatchdog(situation) ?? planCrash(situation) ?? planThaw(situation) ?? planVm(situation)
}

const off = (why: ShutoffReason): DomainPowerState => ({ is: 'Off', why })
const ended = (why: string, isFailure: boolean, ends = 1): VmRunRecord => ({
  bootId: 'boot-2',
  startedAt: 1,
  ends,
  ended: { at: NOW - 3_000, why, isFailure },
})

describe('a VM that has exited', () => {
  it.each([
    ['Always', false, { step: { type: 'Start' } }],
    ['OnFailure', false, { phase: 'Ready', state: 'Stopped', message: 'why' }],
    ['OnFailure', true, { step: { type: 'Start' } }],
    ['Never', false, { phase: 'Ready', state: 'Stopped', message: 'why' }],
    ['Never', true, { phase: 'Failed', state: 'Failed', message: 'why' }],
  ] as const)(
    'is restarted or left off as the restart policy %s requires (exit was a failure: %s)',
    (restarts, isFailure, expected) => {
      const { step, ...fate } = plan(off('Unknown'), ended('why', isFailure), { restarts })
      expect({ ...fate, step }).toMatchObject(expected)
      expect(step === undefined).toBe(!('step' in expected))
    },
  )

  it('restarts with exponential backoff', () => {
    const message = 'crashed, 4 times in a row: restarting after a delay of 8 s'
    const expected = { phase: 'Pending', state: 'Starting', message, nextAt: NOW + 5_000 }
    expect(plan(off('Crashed'), ended('crashed', true, 4))).toEqual(expected)
    expect(plan(off('Crashed'), ended('crashed', true, 99)).nextAt).toBe(NOW + 297_000)
  })

  it('has its exit recorded before any restart', () => {
    const record = { bootId: 'boot-2', startedAt: 1 }
    const step = { type: 'NoteEnd', why: 'shut down by the guest', isFailure: false }
    expect(plan(off('ShutDown'), record).step).toEqual(step)
  })

  it('is started at once, despite restart policy Never, if a node reboot or a requested stop caused the exit', () => {
    const never = { restarts: 'Never' } as const
    const before = { ...ended('shut down by the guest', false), bootId: 'boot-1' }
    const asked = { bootId: 'boot-2', startedAt: 1, asked: { firstAt: 2, lastAt: 2 } }
    for (const record of [{}, before, asked]) {
      expect(plan(off('ShutDown'), record, never).step).toEqual({ type: 'Start' })
    }
  })
})

it('repeats the shutdown request, and powers the VM off after the grace period', () => {
  const stop = (firstAt: number, lastAt: number) =>
    plan({ is: 'Running' }, { asked: { firstAt, lastAt } }, { isRunning: false })

  expect(stop(NOW - 5_000, NOW - 5_000)).toMatchObject({ nextAt: NOW + 5_000 })
  expect(stop(NOW - 15_000, NOW - 10_000).step).toEqual({ type: 'AskToStop' })
  expect(stop(NOW - 30_000, NOW - 1_000).step).toEqual({ type: 'SwitchOff' })
})

const ON: DomainPowerState = { is: 'Running' }
const STARTED: VmRunRecord = { bootId: 'boot-2', startedAt: 1, starts: 2 }

it("restarts a VM when the coordinator requests it by raising the spec's start counter, even with restart policy Never", () => {
  const steps = (starts: number) => [
    plan(ON, STARTED, { starts }).step?.type,
    plan(off('Unknown'), { ...ended('why', false), starts: 2 }, { starts, restarts: 'Never' }).step
      ?.type,
  ]

  expect(steps(3)).toEqual(['AskToStop', 'Start'])

  // A coordinator without a start counter sends 0.
  for (const starts of [2, 0]) expect(steps(starts)).toEqual([undefined, undefined])
})

it.each([
  [{ vcpus: 4 }, 'AddProcessors'],
  [{ vcpus: 5 }, undefined],
  [{ memoryBytes: 2 ** 29 }, 'AddMemory'],
  [{ memoryBytes: 2 ** 27 + 2 ** 20 }, undefined],
  [{ memoryBytes: 2 ** 30 }, undefined],
  [{ memoryBytes: 2 ** 26 }, undefined],
])(
  "when a running VM's spec changes to %j, the hotplug step is %s (undefined: the change waits for the next start)",
  (change, type) => {
    const { message, step } = plan(ON, STARTED, change)
    expect([step?.type, message.includes('at the next start')]).toEqual([type, type === undefined])
  },
)

describe('the permission to run a VM', () => {
  const alone = { isCoordinatorConnected: false, peerVerdict: 'Given', volume: 'root' } as const
  const replicated = { ...alone, replicatedVolumes: ['root'] } as const
  const refused = { ...alone, peerVerdict: 'Refused' } as const

  it.each([
    [replicated, 'boot-1', 'may have failed over'],
    [replicated, 'boot-2', ''],
    [{ ...replicated, isCoordinatorConnected: true }, 'boot-1', ''],
    [alone, 'boot-1', ''],
    [{ ...alone, secondary: 'root' }, 'boot-1', 'waiting for volume root to'],
    [{ ...alone, after: 'db' }, 'boot-1', 'starts after db'],
    [
      { ...refused, isCoordinatorConnected: true },
      'boot-2',
      'waiting for volume root to have quorum',
    ],
  ] as const)(
    'with the cluster state %j and a last run during %s, a stopped VM waits with the message "%s" (empty: it starts)',
    (permission, bootId, why) => {
      const { message, step } = plan(off('Unknown'), { bootId }, {}, { permission })
      expect([message.slice(0, why.length), step?.type]).toEqual([why, why ? undefined : 'Start'])
    },
  )

  it.each([
    [refused, true, 'Abandon'],
    [refused, false, undefined],
    [{ ...refused, isCoordinatorConnected: true }, true, undefined],
    [alone, true, undefined],
  ] as const)(
    'a running VM is powered off only without quorum and coordinator, after the fencing timeout (state %j, timed out: %s, step: %s)',
    (permission, isFenced, type) => {
      expect(plan(ON, STARTED, {}, { isFenced, permission }).step?.type).toBe(type)
    },
  )

  it('is refused without volume quorum, so a VM that is asked to stop is powered off without a graceful shutdown', () => {
    const permission = { ...refused, isCoordinatorConnected: true }
    expect(plan(ON, STARTED, { isRunning: false }, { permission }).step?.type).toBe('SwitchOff')
  })
})

it('thaws a frozen guest once no snapshot needs the freeze', () => {
  const frozen = { ...STARTED, isFrozen: true }
  const steps = [true, false].map((isHeld) => plan(ON, frozen, {}, { isHeld }).step?.type)
  expect(steps).toEqual([undefined, 'Thaw'])
})

it('requests a shutdown and powers the VM off at the deadline, even if its file systems cannot be thawed', () => {
  const askedAt = (at: number): VmRunRecord => ({ asked: { firstAt: at, lastAt: at } })
  for (const more of [{}, { wanted: undefined }]) {
    const steps = [{}, askedAt(NOW - 15_000), askedAt(NOW - 30_000)].map(
      (record) =>
        plan(ON, { ...STARTED, ...record, isFrozen: true }, { isRunning: false }, more).step?.type,
    )

    expect(steps).toEqual(['AskToStop', 'Thaw', 'SwitchOff'])
  }
})

it('shortens the shutdown grace period of a VM that is being removed to the maxStopSeconds of the removal request', () => {
  const record = { ...STARTED, asked: { firstAt: NOW - 15_000, lastAt: NOW } }

  expect(plan(ON, record, {}, { wanted: undefined }).step).toBeUndefined()
  expect(plan(ON, record, {}, { wanted: undefined, maxStopSeconds: 15 }).step?.type).toBe(
    'SwitchOff',
  )
})

it('forgets a withdrawn shutdown request at its deadline, so that the next stop is graceful', () => {
  const record = { ...STARTED, asked: { firstAt: NOW - 15_000, lastAt: NOW } }
  const deadline = NOW + 15_000

  expect(plan(ON, record).nextAt).toBe(deadline)
  expect(plan(ON, record, {}, { now: deadline }).step?.type).toBe('NoteStart')
})

it('gives lower-priority VMs higher OOM scores, all above that of the agent', () => {
  expect([...oomScoresByPriority([0, 1_000_000, -3, 0])].flat()).toEqual([
    1_000_000, 100, 0, 550, -3, 1_000,
  ])
  expect([...oomScoresByPriority([0])]).toEqual([[0, 100]])
})

it('detects the OOM kill of a QEMU process in the kernel log', () => {
  const log = '[ 9.1] Out of memory: Killed process 41 (qemu-system-x86) total-vm:1kB, UID:0'
  expect([logShowsOomKill(log, 41), logShowsOomKill(log, 4)]).toEqual([true, false])
  expect(logShowsOomKill(log.replace('Out', 'Memory cgroup out'), 41)).toBe(true)
})

it.each([
  [{ disks: [{ name: 'a', volume: '../a', bus: 'Virtio', isReadOnly: true }] }, 'disks[0].volume'],
  [{ devices: ["0000:3b:00.1'/>"] }, 'devices[0] "0000:3b:00.1\'/>"'],
  [{ restarts: 'Sometimes' }, 'restarts "Sometimes"'],
  [{ name: undefined }, 'name is missing'],
])('rejects a VM spec with %j', (change, problem) => {
  expect(() => readVmSpec({ ...spec, ...change })).toThrow(problem)
})

it('a VM paused by a KVM internal error is recorded as crashed and powered off, but a VM paused by a disk error is resumed', () => {
  const stopped: DomainPowerState = { is: 'Paused', by: 'Kvm' }
  expect(plan(stopped, STARTED).step).toMatchObject({ type: 'NoteEnd', isFailure: true })
  expect(plan(stopped, ended('crashed', true)).step).toEqual({ type: 'SwitchOff' })
  expect(plan({ is: 'Paused', by: 'Disk' }, STARTED).step).toEqual({ type: 'Resume' })
})
