/** One-off pods in the tenant's namespace. */
import { expect } from 'vitest'
import { addImage, type ImageSpec } from '../../node/index.ts'
import { CORE, eventually, type Tenant } from './tenant.ts'

/** Runs a shell script in a pod, and returns its output. */
export async function runPod(
  { node }: Tenant,
  name: string,
  packages: Omit<ImageSpec, 'name'>,
  script: string,
  ...args: readonly string[]
): Promise<string> {
  const image = `registry.example/${name}:1`
  await addImage(node, { ...packages, name: image })

  const command = ['sh', '-ec', script, name, ...args]
  const resources = { limits: { cpu: '1', memory: '1Gi', 'ephemeral-storage': '2Gi' } }
  const spec = { restartPolicy: 'Never', containers: [{ name, image, command, resources }] }
  await node.ask('POST', `${CORE}/pods`, { metadata: { name }, spec })

  const path = `${CORE}/pods/${name}`
  const phase = async () => (await node.ask('GET', path)).body.status.phase
  await eventually(phase).toMatch(/Succeeded|Failed/)

  const [result, { body: log }] = [await phase(), await node.ask('GET', `${path}/log`)]
  await node.ask('DELETE', path)
  expect(result, log).toBe('Succeeded')
  return log
}
