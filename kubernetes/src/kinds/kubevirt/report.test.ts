import { VirtualMachinePhase as Phase } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { KubeVirtVm, KubeVirtVmi } from './objects.ts'
import { engineReport } from './report.ts'

const vm = (printableStatus: string, runStrategy = 'Always') =>
  ({
    metadata: { name: 'web' },
    spec: { runStrategy, template: { spec: {} } },
    status: { printableStatus },
  }) satisfies KubeVirtVm

const instance = (status: KubeVirtVmi['status'], metadata = {}): KubeVirtVmi => ({
  metadata: { name: 'web', ...metadata },
  spec: {},
  status: { nodeName: 'ip-1', ...status },
})

const report = (one: KubeVirtVm | undefined, running?: KubeVirtVmi) =>
  engineReport(one, running, (node) => `host-of-${node}`)

const moving = { startTimestamp: '2026-01-02T03:04:05Z' }

it.each([
  ['waits for a node', vm('Starting'), undefined, Phase.VIRTUAL_MACHINE_PHASE_STARTING],
  ['is off', vm('', 'Halted'), undefined, Phase.VIRTUAL_MACHINE_PHASE_STOPPED],
  ['was shut down', vm('Stopped'), undefined, Phase.VIRTUAL_MACHINE_PHASE_STOPPED],
  ['fails', vm('CrashLoopBackOff'), undefined, Phase.VIRTUAL_MACHINE_PHASE_FAILED],
  ['is scheduled', undefined, { phase: 'Scheduled' }, Phase.VIRTUAL_MACHINE_PHASE_STARTING],
  ['runs', undefined, { phase: 'Running' }, Phase.VIRTUAL_MACHINE_PHASE_RUNNING],
  [
    'is migrating',
    undefined,
    { phase: 'Running', migrationState: moving },
    Phase.VIRTUAL_MACHINE_PHASE_MIGRATING,
  ],
  [
    'has migrated',
    undefined,
    { phase: 'Running', migrationState: { ...moving, completed: true } },
    Phase.VIRTUAL_MACHINE_PHASE_RUNNING,
  ],
  ['has ended', undefined, { phase: 'Succeeded' }, Phase.VIRTUAL_MACHINE_PHASE_STOPPED],
  ['is unreachable', undefined, { phase: 'Unknown' }, undefined],
])(
  'maps the KubeVirt status to the matching Keelson phase for a VM that %s',
  (_, one, status, phase) => {
    expect(report(one, status && instance(status))?.phase).toBe(phase)
  },
)

it("reports a running VM's node, start time, IP addresses and error message", () => {
  const running = instance({
    phase: 'Running',
    interfaces: [{ name: 'default', ipAddress: '10.0.0.7' }, { ipAddress: '10.0.0.8' }],
    phaseTransitionTimestamps: [
      { phase: 'Running', phaseTransitionTimestamp: '2026-01-02T03:04:05Z' },
    ],
    conditions: [
      { type: 'LiveMigratable', status: 'False', message: 'no' },
      { type: 'Synchronized', status: 'False', message: 'the disk is gone' },
    ],
  })

  expect(report(vm('Running'), running)).toEqual({
    name: 'KubeVirt',
    phase: Phase.VIRTUAL_MACHINE_PHASE_RUNNING,
    node: 'host-of-ip-1',
    message: 'the disk is gone',
    startedAt: new Date('2026-01-02T03:04:05Z'),
    addresses: [{ interface: 'default', ipAddresses: ['10.0.0.7'] }],
  })
})

it.each([
  ['PausedIOError', /^paused by an I\/O error/],
  ['PausedByUser', /^paused outside Keelson/],
  ['PausedByMigrationMonitor', /^$/],
])(
  'reports why a VM is paused, unless a migration paused it (KubeVirt reason: %s)',
  (reason, message) => {
    const conditions = [{ type: 'Paused', status: 'True', reason }]
    expect(report(vm('Paused'), instance({ phase: 'Running', conditions }))?.message).toMatch(
      message,
    )
  },
)

it('omits link-local addresses from the reported IP addresses of a VM', () => {
  const interfaces = [{ name: 'default', ipAddresses: ['10.0.0.7', 'fe80::1'] }]
  expect(report(undefined, instance({ interfaces }))?.addresses).toEqual([
    { interface: 'default', ipAddresses: ['10.0.0.7'] },
  ])
})

it('advises stopping and starting the VM when KubeVirt\'s virt-handler fails with a "ghost record" error', () => {
  const message = 'can not add ghost record when entry already exists with differing UID'
  const conditions = [{ type: 'Synchronized', status: 'False', message }]
  expect(report(undefined, instance({ conditions }))?.message).toMatch('stop the VM and start it')
})
