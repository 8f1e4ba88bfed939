/**
 * Bundles: whole platforms as data. A file in `bundles/` names components with their charts; it is
 * chosen from, compared with a cluster, and given to Flux. The format is in
 * docs/how-to/kubernetes/bundles.md.
 */
export { type Bundle, type Component, loadBundle, type Setting } from './bundle.ts'
export * from './flux.ts'
export * from './plan.ts'
export {
  type BundleOptions,
  type SelectedComponent,
  selectComponents,
} from './select-components.ts'
export * from './settings.ts'
export * from './status.ts'
