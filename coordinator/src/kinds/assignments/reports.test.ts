import type { ObservedItem } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import {
  createPopulatedWorld,
  helloOf,
  pendingAssignments,
  reportOf,
  vmSpec,
} from '../../testing/index.ts'

/** A VM that its node reports as running. */
function setup() {
  const { run, state } = createPopulatedWorld()
  const capabilities = ['file', 'kvm', 'machine']
  for (const node of state.nodes.sortedIds()) {
    run('RecordHello', node, { hello: helloOf(node, { capabilities }), address: '' })
  }

  run('CreateVirtualMachine', 'web', {
    name: 'web',
    labels: {},
    spec: vmSpec({}),
    volumeUids: [],
  })
  run('TellCarriers', 'nodes', { carriers: pendingAssignments(state) })

  const vm = () => state.virtualMachines.get('web')!
  const { node } = vm().status

  function report(change: Partial<ObservedItem>): void {
    const item: ObservedItem = {
      kind: 'machine',
      uid: vm().meta.uid,
      phase: 'Ready',
      message: '',
      status: {},
      ...change,
    }

    run('RecordObserved', node, { node, observed: reportOf({ items: [item] }) })
  }

  report({ status: { state: 'Running', newer: true } })
  expect(vm().status.phase).toBe('Running')
  return { report, state, vm }
}

it.each<[string, Partial<ObservedItem>]>([
  ['a resource of an unknown kind', { kind: 'container', phase: 'Failed' }],
  ['an unknown UID', { uid: 'other', phase: 'Failed' }],
  ['a removal that was not requested', { phase: 'Absent' }],
  [
    'an incoming migration that has already finished',
    { phase: 'Pending', status: { state: 'Arriving' } },
  ],
])("a VM's record is unchanged after its agent reports %s", (_, item) => {
  const { report, vm } = setup()
  const before = vm()
  report(item)
  expect(vm()).toEqual(before)
})

it('an invalid VM status from an agent is not stored, and raises an InvalidReport event', () => {
  const { report, state, vm } = setup()
  const before = vm()
  report({ status: { state: 'Hibernating' } })
  expect(vm()).toEqual(before)
  expect([...state.events.values()].at(-1)).toMatchObject({
    reason: 'InvalidReport',
    message: expect.stringContaining('vm/web: VM status refused: state "Hibernating" is invalid'),
  })
})
