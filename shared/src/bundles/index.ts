/**
 * Loads bundles, the files in `bundles/` that list a platform's components and Helm charts. Selects
 * components, compares them with a cluster and renders them for Flux. The format is in
 * docs/how-to/kubernetes/bundles.md.
 */

export * from './app-components.ts'
export { type Bundle, type Component, loadBundle } from './bundle.ts'
export * from './flux.ts'
export * from './plan.ts'
export { findPodProblem } from './pod-problems.ts'
export {
  type BundleOptions,
  chartArguments,
  type SelectedComponent,
  selectComponents,
} from './select-components.ts'
export * from './settings.ts'
export * from './status.ts'
