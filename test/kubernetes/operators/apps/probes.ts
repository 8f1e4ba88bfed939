/** Keeps the kubelet from killing servers that start slowly on a busy machine. */
import type { TestNode } from '../../node/index.ts'

const GROUP = 'admissionregistration.k8s.io/v1beta1'
const RELAXED = {
  livenessProbe: 'initialDelaySeconds: 3600',
  readinessProbe: 'timeoutSeconds: 30',
  startupProbe: 'timeoutSeconds: 30, failureThreshold: 1000',
}

/** Relaxes the probes of new pods that have a label, whatever its value. */
export async function relaxProbes(node: TestNode, label: string): Promise<void> {
  const metadata = { name: label.replace('/', '.') }
  const mutations = Object.entries(RELAXED).map(([probe, fields]) => {
    const expression = `Object{spec: Object.spec{
      containers: object.spec.containers.filter(c, has(c.${probe})).map(c, Object.spec.containers{
        name: c.name, ${probe}: Object.spec.containers.${probe}{${fields}}
      })
    }}`

    return { patchType: 'ApplyConfiguration', applyConfiguration: { expression } }
  })

  const matchConstraints = {
    objectSelector: { matchExpressions: [{ key: label, operator: 'Exists' }] },
    resourceRules: [
      { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] },
    ],
  }

  const policy = { matchConstraints, mutations, reinvocationPolicy: 'Never' }
  const binding = { policyName: metadata.name }
  await node.apply(
    { apiVersion: GROUP, kind: 'MutatingAdmissionPolicy', metadata, spec: policy },
    { apiVersion: GROUP, kind: 'MutatingAdmissionPolicyBinding', metadata, spec: binding },
  )
}
