import { expect, it } from 'vitest'
import type { KubeVirtVm, KubeVirtVmi } from './objects.ts'
import { APPLIED_STRATEGY, SUSPENDED_STRATEGY } from './strategy.ts'
import { planHalt, planResume } from './suspension.ts'

const vmWith = (spec: object, annotations = {}) =>
  ({ metadata: { name: 'web', annotations }, spec }) as KubeVirtVm

const instanceIn = (phase: string) => ({ status: { phase } }) as KubeVirtVmi

it.each([
  ['Always', undefined, true],
  ['Always', 'Failed', true],
  ['Manual', 'Running', true],
  ['Once', 'Scheduling', true],
  ['Once', 'Succeeded', false],
  ['Once', 'Failed', false],
  ['RerunOnFailure', undefined, false],
  ['Halted', 'Running', false],
])(
  'suspension halts a VM only if it would otherwise run (run strategy: %s, VMI phase: %s, halted: %s)',
  (runStrategy, phase, isHalted) => {
    const patch = planHalt(vmWith({ runStrategy }), phase ? instanceIn(phase) : undefined)
    expect(patch !== undefined).toBe(isHalted)
  },
)

it.each([
  [{ runStrategy: 'RerunOnFailure' }, { runStrategy: 'Halted' }],
  [{ running: true }, { running: false }],
])(
  'resuming a suspended VM that another controller manages restores its original setting %o',
  (before, during) => {
    const halted = planHalt(vmWith(before), instanceIn('Running')) as KubeVirtVm
    expect(halted.spec).toEqual(during)

    const annotations = { [SUSPENDED_STRATEGY]: null }
    expect(planResume(halted)).toEqual({ metadata: { annotations }, spec: before })
  },
)

it('resuming does not patch a KubeVirt VM that Keelson manages, because the Keelson VM decides whether it restarts', () => {
  const vm = vmWith({ runStrategy: 'Always' }, { [APPLIED_STRATEGY]: 'Always' })
  const halted = planHalt(vm, instanceIn('Running')) as KubeVirtVm

  expect(halted.metadata.annotations).toEqual({ [APPLIED_STRATEGY]: 'Halted' })
  expect(planResume(halted)).toBeUndefined()
})
