/** `keelson platform`: Kubernetes for managed apps, on the cluster's own servers. */
import type { VerbGroup } from '../../verb/index.ts'
import { enable } from './enable.ts'
import { install } from './install.ts'
import { kubeconfig } from './kubeconfig.ts'
import { remove } from './remove.ts'
import { upgrade } from './upgrade.ts'

export { joinPlatform } from './set-up.ts'

export const platform: VerbGroup = {
  name: 'platform',
  summary: 'install Kubernetes on the nodes',
  verbs: [install, enable, upgrade, kubeconfig, remove],
}
