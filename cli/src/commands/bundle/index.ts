/** `keelson bundle`: install sets of platform Helm charts on Kubernetes through Flux. */
import type { VerbGroup } from '../../verb/index.ts'
import { apply, plan, upgrade } from './apply.ts'
import { render } from './render.ts'
import { list, show } from './show.ts'
import { status } from './status.ts'

export const bundle: VerbGroup = {
  name: 'bundle',
  summary: 'install bundles of Kubernetes add-ons: networking, operators, monitoring',
  verbs: [list, show, plan, apply, status, upgrade, render],
}

export { applyBundle } from './apply.ts'
export {
  BUNDLES,
  type BundleOptionValues,
  bundleOptionFlags,
  bundleOptionsFromFlags,
  readBundle,
} from './options.ts'
export { resolveBundle } from './prepare.ts'
