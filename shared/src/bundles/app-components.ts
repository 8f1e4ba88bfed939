/** Works out which of a bundle's components an app kind needs, from the objects that it renders. */
import { type App, IS_OPTIONAL } from '../apps/index.ts'
import type { Bundle } from './bundle.ts'

/** The groups that Kubernetes itself serves. */
const BUILT_IN = /^([^.]*|(apiextensions|networking|rbac\.authorization|storage)\.k8s\.io)$/

/** What a bundle has for a kind, and what it lacks. */
export interface AppComponents {
  readonly components: readonly string[]
  readonly missingGroups: readonly string[]
}

/** The example uses the kind's optional features, such as backups and TLS, so those work too. */
export function componentsOfApp(bundle: Bundle, app: App): AppComponents {
  const instance = { name: 'example', namespace: 'tenant-example', live: {}, passwords: {} }
  const groups = [{}, app.example]
    .flatMap((spec) => [...app.render({ ...instance, spec }).objects.values()])
    .filter(({ metadata }) => metadata.annotations?.[IS_OPTIONAL] !== 'true')
    .map(({ apiVersion }) => apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/'))))
    .filter((group) => !BUILT_IN.test(group))

  const all = [...bundle.components.values()]
  const needed = [...new Set(groups)]
  return {
    components: all
      .filter(({ apis }) => apis.some((api) => needed.includes(api)))
      .map(({ name }) => name),
    missingGroups: needed.filter((group) => !all.some(({ apis }) => apis.includes(group))),
  }
}
