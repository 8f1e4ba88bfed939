/** The display name and description of a VM. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const TEXTS = { displayName: 'Café <shop>', description: 'Owner: Ada\n\tAsk first.' }

let cluster: TestCluster

beforeEach(async () => {
  cluster = await startCluster()
  await cluster.call('CreateVirtualMachine', vm('web', TEXTS))
})

afterEach(() => cluster[Symbol.asyncDispose]())

async function update(spec: object): Promise<object> {
  const expectedResourceVersion = cluster.state.virtualMachines.get('web')!.meta.resourceVersion
  await cluster.call('UpdateVirtualMachine', { ...vm('web', spec), expectedResourceVersion })
  return cluster.state.virtualMachines.get('web')!.spec
}

it("keeps a VM's display name and description if an update omits them, and removes them if they are empty", async () => {
  await cluster.call('CreateVirtualMachine', vm('web', {}))
  expect(await update({ priority: 1 })).toMatchObject(TEXTS)

  const spec = await update({ displayName: '' })
  expect(spec).not.toHaveProperty('displayName')
  expect(spec).toHaveProperty('description', TEXTS.description)
})

it("refuses control characters in a VM's display name or description", async () => {
  await expect(update({ displayName: 'a\nb' })).rejects.toThrow('must be one line')
  await expect(update({ description: '\x1b[2J' })).rejects.toThrow('control characters')
})
