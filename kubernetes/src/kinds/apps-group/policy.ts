/**
 * Builds ValidatingAdmissionPolicies, which the API server enforces even while keelson-kubernetes
 * is down.
 */
import type { ObjectKind } from '../../api-server/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'

const GROUP = 'admissionregistration.k8s.io/v1'
const POLICIES: ObjectKind = {
  apiVersion: GROUP,
  kind: 'ValidatingAdmissionPolicy',
  plural: 'validatingadmissionpolicies',
}

const BINDINGS: ObjectKind = {
  apiVersion: GROUP,
  kind: 'ValidatingAdmissionPolicyBinding',
  plural: 'validatingadmissionpolicybindings',
}

/** A cluster-wide policy and its binding. */
export function admissionPolicy(
  name: string,
  action: 'Deny' | 'Warn',
  spec: object,
): readonly InstallManifest[] {
  const metadata = { name, labels: MANAGED_BY_LABEL }
  const binding = { policyName: name, validationActions: [action] }
  return [
    { kind: POLICIES, object: { metadata, spec } },
    { kind: BINDINGS, object: { metadata, spec: binding } },
  ]
}
