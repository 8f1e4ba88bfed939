/**
 * Installs upstream Kubernetes and Keelson's Kubernetes layer on a cluster's servers over SSH. Each
 * step inspects the server first, so an interrupted command continues when it is repeated.
 */
export * from './answers.ts'
export * from './backup.ts'
export * from './checks.ts'
export * from './downloads.ts'
export * from './egress.ts'
export * from './guard.ts'
export * from './images.ts'
export * from './install.ts'
export { readAdminKubeconfig } from './kubeadm.ts'
export { revokeLayerTokens } from './layer.ts'
export { API_SERVICE, addressPoolObjects } from './manifests.ts'
export * from './pins.ts'
export * from './plan.ts'
export * from './registry-checks.ts'
export * from './remote-tools.ts'
export * from './removal.ts'
export * from './survey.ts'
export * from './upgrade.ts'
