/** Reads the status of installed platform components (a bundle's Helm releases) from Flux. */
import { type BundleComponent, ComponentState } from '@keelson/shared/api'
import {
  type ComponentStatus,
  deriveComponentStatuses,
  type KubeObject,
} from '@keelson/shared/bundles'
import { PODS } from '../api-server/index.ts'
import type { ControllerContext } from '../kinds/index.ts'

/** What Flux is given, and charts, which say why one cannot be had. */
const FLUX: Readonly<Record<string, readonly string[]>> = {
  'helm.toolkit.fluxcd.io/v2': ['HelmRelease'],
  'source.toolkit.fluxcd.io/v1': ['GitRepository', 'HelmChart', 'HelmRepository'],
}

const STATES: Readonly<Record<ComponentStatus['state'], ComponentState>> = {
  failed: ComponentState.COMPONENT_STATE_FAILED,
  ready: ComponentState.COMPONENT_STATE_READY,
  starting: ComponentState.COMPONENT_STATE_STARTING,
  suspended: ComponentState.COMPONENT_STATE_SUSPENDED,
  waiting: ComponentState.COMPONENT_STATE_WAITING,
}

/** All components; none where Flux is not installed. */
export async function readFluxComponents({
  api,
}: Pick<ControllerContext, 'api'>): Promise<BundleComponent[]> {
  const found = await Promise.all(
    Object.entries(FLUX).map(async ([apiVersion, names]) => {
      const kinds = (await api.kindsIn(apiVersion)).filter(({ kind }) => names.includes(kind))
      const lists = await Promise.all(
        kinds.map(async (kind) =>
          (await api.list(kind)).map((object) => ({ ...object, apiVersion, kind: kind.kind })),
        ),
      )

      return lists.flat()
    }),
  )

  const flux = found.flat() as readonly KubeObject[]
  const namespaces = new Set(deriveComponentStatuses(flux).map(({ namespace }) => namespace))
  const lists = await Promise.all([...namespaces].map((namespace) => api.list(PODS, { namespace })))
  const pods = lists.flat().map((pod) => ({ ...pod, kind: PODS.kind }))
  return deriveComponentStatuses([...flux, ...pods] as readonly KubeObject[]).map(
    ({ component, state, ...rest }) => ({
      ...rest,
      name: component,
      state: STATES[state],
    }),
  )
}
