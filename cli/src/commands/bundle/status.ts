/** `keelson bundle status`: show the status of the installed bundle's components. */
import { deriveComponentStatuses } from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import { createKubectl } from '../../kubectl/index.ts'
import { defineVerb } from '../../verb/index.ts'
import { readFlux, readPods } from './cluster.ts'
import { kubernetesClusterFlags } from './prepare.ts'
import { statusView } from './views.ts'

/** `bundle status`. */
export const status = defineVerb({
  name: 'status',
  summary: "show the status of the installed bundle's components",
  flags: kubernetesClusterFlags,
  examples: ['bundle status --kubeconfig admin.conf'],
  async run({ flags, session }) {
    const kubectl = createKubectl(flags.kubeconfig, session.terminal)
    const flux = await readFlux(kubectl)
    const pods = await readPods(kubectl, deriveComponentStatuses(flux))
    const components = deriveComponentStatuses([...flux, ...pods])
    if (components.length === 0) {
      throw new KeelsonError('NOT_FOUND', 'no bundle components are installed on the cluster')
    }

    await session.print(statusView(components))
  },
})
