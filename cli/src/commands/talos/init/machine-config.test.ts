import { expect, it } from 'vitest'
import { parseTalosVersion } from '../../../talos/index.ts'
import { machineConfigOf } from './machine-config.ts'
import type { InitPlan, PlannedNode } from './plan.ts'
import type { Workspace } from './workspace.ts'

async function flagsFor(tag: string): Promise<string[]> {
  const workspace = { name: 'prod', run: async (...args: string[]) => args.join('\n') }
  const role = { kinds: ['LVM_THIN'], replicated: true }
  const plan = {
    endpoint: 'https://192.0.2.5:6443',
    bundle: { role },
    registry: 'registry.example',
  }

  const installer = { image: 'registry.example/installer:same', version: parseTalosVersion(tag) }
  const node = { host: '192.0.2.5', type: 'worker', patches: [], installation: { installer } }

  const command = await machineConfigOf(
    workspace as unknown as Workspace,
    plan as unknown as InitPlan,
    node as unknown as PlannedNode,
    'secrets.yaml',
  )

  return command.split('\n')
}

it('configures Talos 1.14 in the format of 1.13, which the patches are written for', async () => {
  expect(await flagsFor('v1.14.2')).toEqual(await flagsFor('v1.13.0'))
  expect(await flagsFor('v1.12.6')).toContain('--talos-version=v1.12.6')
})
