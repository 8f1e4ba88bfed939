import { type GroupRule, NO_RULES, type VirtualMachine } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createPopulatedWorld, vmSpec } from '../../../testing/index.ts'
import { decide } from '../../every-decision/decide.ts'

it('records a VM on the node where KubeVirt reports it running, and marks it noncompliant if its placement rules are violated', () => {
  const world = createPopulatedWorld()
  const group: GroupRule = {
    name: 'g',
    relation: 'Apart',
    failureDomain: '',
    strength: 'Required',
    maximumPerDomain: 1,
  }

  const spec = vmSpec({ rules: { ...NO_RULES, groups: [group] } })
  for (const name of ['a', 'b']) {
    world.run('CreateVirtualMachine', name, { name, labels: {}, spec, volumeUids: [] })
  }

  const { node } = world.state.virtualMachines.get('b')!.status
  const other = world.state.nodes.sortedIds().find((one) => one !== node)!

  // As an older version may have left it: the two state the same group differently.
  const rules = { ...NO_RULES, groups: [{ ...group, maximumPerDomain: 2 }] }
  const a = world.state.virtualMachines.get('a')!
  const value: VirtualMachine = { ...a, spec: { ...a.spec, rules } }
  world.state.apply([{ kind: 'virtualMachine', id: 'a', value }], world.state.revision + 1)

  const report = { name: 'KubeVirt', phase: 'Running' as const, message: '', addresses: [] }
  const { writes } = decide(world.state, {
    type: 'ReportVirtualMachine',
    stamp: world.stamp('b'),
    name: 'b',
    report: { ...report, node: other },
  })

  const told = writes.find(({ kind }) => kind === 'virtualMachine')?.value as VirtualMachine
  expect(told.status).toMatchObject({ phase: 'Running', node: other, reserved: { cpuMillis: 250 } })

  const compliant = told.status.conditions.find(({ type }) => type === 'Compliant')
  expect(compliant?.status).toBe('False')
})
