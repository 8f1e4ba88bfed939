import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import type { NodeHypervisor } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { runTestGuest } from '../processes/index.ts'
import { createHypervisorProbe, domainTypeOf } from './hypervisor.ts'
import type { Libvirt } from './libvirt/index.ts'

const { signal } = new AbortController()
let root: string
let now = 0

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-hypervisor-'))
  for (const name of ['dev', 'proc']) mkdirSync(join(root, name))
})
afterEach(() => rmSync(root, { recursive: true }))

function probeOf(type: 'kvm' | 'qemu', run = vi.fn()): () => Promise<NodeHypervisor> {
  const libvirt: Partial<Libvirt> = {
    virtualization: async () => type,
    query: async () => '<domainCapabilities/>',
  }

  const runner: Partial<CommandRunner> = { run }
  return createHypervisorProbe(
    libvirt as Libvirt,
    { runner: runner as CommandRunner, sysroot: root, runDirectory: root },
    {
      clock: { ...systemClock, now: () => now },
      log: createLogger({ process: 'agent', level: 'silent' }),
      signal,
    },
  )
}

it('runs the KVM test guest to completion in QEMU, and leaves no file', async () => {
  await runTestGuest('tcg', join(root, 'run'), createLocalRunner(), signal)
  expect(readdirSync(join(root, 'run'))).toEqual([])
})

it('reports KVM as usable only after a test guest has succeeded, and waits ten minutes before repeating a failed test', async () => {
  const details = ['EFER=0000000000000000']
  const run = vi
    .fn()
    .mockRejectedValueOnce(new KeelsonError('DEADLINE_EXCEEDED', 'stalled', { details }))

  const probe = probeOf('kvm', run)
  const broken = { accelerator: 'qemu', problem: expect.stringContaining('test guest') }
  expect([await probe(), await probe()]).toMatchObject([broken, broken])
  now += 600_000

  const working = { accelerator: 'kvm', problem: '' }
  expect([await probe(), await probe()]).toMatchObject([working, working])
  expect(run).toHaveBeenCalledTimes(2)
})

it.each([
  ['fpu', 'enable Intel VT-x or AMD SVM in the firmware'],
  ['fpu hypervisor', 'enable nested virtualization'],
  ['fpu vmx', 'modprobe kvm_intel'],
  ['svm hypervisor', 'modprobe kvm_amd'],
])('suggests how to enable KVM on a node with the CPU flags "%s"', async (flags, remedy) => {
  writeFileSync(join(root, 'proc/cpuinfo'), `flags\t\t: ${flags}\n`)
  writeFileSync(join(root, 'dev/kvm'), '')
  expect((await probeOf('qemu')()).problem).toContain(remedy)
})

it('suggests fixing permissions if /dev/kvm exists but libvirt does not use it', async () => {
  symlinkSync('/dev/null', join(root, 'dev/kvm'))
  expect((await probeOf('qemu')()).problem).toContain('group kvm')
})

it('keeps using KVM rather than emulation if the KVM test guest fails for an unrelated reason, such as lack of memory', async () => {
  const probe = probeOf('kvm', vi.fn().mockRejectedValueOnce(new Error('ENOMEM')))
  const report = await probe()
  expect([report.accelerator, domainTypeOf(report)]).toEqual(['', 'kvm'])
  expect((await probe()).accelerator).toBe('kvm')
})
