/** The wait at the end of `bundle apply`, on a real API server. */
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { missingFromPlatform } from '../../cli/src/commands/bundle/platform.ts'
import { createKubectl, type Kubectl } from '../../cli/src/kubectl/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { kubernetesProgram } from './programs.ts'
import { schemalessDefinition } from './published-kinds.ts'

const TENANTS = schemalessDefinition('apps.cozystack.io/v1alpha1', 'Tenant')

let kubernetes: ControlPlane
let kubectl: Kubectl

beforeAll(async () => {
  kubernetes = await startControlPlane()
  vi.stubEnv('PATH', `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`)

  const { signal } = new AbortController()
  kubectl = createKubectl(kubernetes.kubeconfig, { homeDirectory: kubernetes.directory, signal })
})

afterAll(async () => {
  vi.unstubAllEnvs()
  await kubernetes?.[Symbol.asyncDispose]()
})

it('waits for the Tenant API while its CRD exists but is not served yet', async () => {
  // Another CRD holds the kind's name, which prolongs a state that otherwise lasts only a moment.
  const rival = structuredClone(TENANTS)
  rival.metadata.name = 'rivals.apps.cozystack.io'
  Object.assign(rival.spec.names, { plural: 'rivals', singular: 'rival' })
  await kubernetes.apply(rival)
  await kubernetes.kubectl('wait', '--for=condition=Established', `crd/${rival.metadata.name}`)

  await kubernetes.apply(TENANTS)

  const isNamed = '--for=jsonpath={.status.acceptedNames.plural}=tenants'
  await kubernetes.kubectl('wait', isNamed, `crd/${TENANTS.metadata.name}`)
  expect(await missingFromPlatform(kubectl)).toBe('the Tenant API')

  await kubernetes.kubectl('delete', `crd/${rival.metadata.name}`)
  await expect.poll(() => missingFromPlatform(kubectl)).toBe('the root tenant')
})
