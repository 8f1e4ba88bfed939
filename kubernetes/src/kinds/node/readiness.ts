/** Tells the coordinator on which nodes of `platform install` Kubernetes works. */
import { PLATFORM_READY_LABEL, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import { type ApiServer, readApiEndpoints } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { NODES } from './node-mapping.ts'
import { isReady, type KubeNode } from './plan.ts'

const POLL_MS = 10_000

type FullNode = KubeNode & {
  readonly status?: {
    readonly addresses?: readonly { readonly address: string }[]
    readonly nodeInfo?: { readonly bootID: string }
  }
}

/** Creates the controller; its keys are names of nodes, which are the same in both clusters. */
export function createReadinessController({ api, cluster }: ControllerContext): Controller {
  return {
    name: 'readiness',
    follow: (look) => cluster.nodes.onChange(look),
    async reconcile(name) {
      const labels = cluster.nodes.all().get(name)?.meta?.labels ?? {}
      const role = labels[PLATFORM_ROLE_LABEL]
      if (role === undefined) return undefined

      const bootId = await readyBootId(api, name, role)
      if (bootId !== labels[PLATFORM_READY_LABEL]) {
        const change = bootId
          ? { setLabels: { [PLATFORM_READY_LABEL]: bootId } }
          : { removeLabels: [PLATFORM_READY_LABEL] }

        await cluster.api.resources.updateLabels({ kind: 'node', name, ...change })
      }

      return POLL_MS
    },
  }
}

async function readyBootId(
  api: ApiServer,
  name: string,
  role: string,
): Promise<string | undefined> {
  const node = await api.get<FullNode>(NODES, name)
  if (!node || !isReady(node)) return undefined

  // Each API server uses only its node's etcd member, so this covers both.
  if (role === 'control-plane') {
    const { addresses } = await readApiEndpoints(api)
    if (!node.status?.addresses?.some(({ address }) => addresses.includes(address))) {
      return undefined
    }
  }

  return node.status?.nodeInfo?.bootID || undefined
}
