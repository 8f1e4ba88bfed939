/** Applies the bundle to the new cluster, connects the CLI to Keelson and creates the pools. */
import { NodePhase, NodeServiceService, StoragePoolServiceService } from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { ifFound } from '@keelson/shared/errors'
import { parseContexts, saveCredentials } from '../../../context/index.ts'
import type { Kubectl } from '../../../kubectl/index.ts'
import { addressPoolObjects, naming } from '../../../servers/index.ts'
import { readMachine } from '../../../talos/index.ts'
import type { Session } from '../../../verb/index.ts'
import { applyBundle } from '../../bundle/index.ts'
import { poolKindValue } from '../../pool/kind.ts'
import { waitForPool } from '../../pool/wait.ts'
import { retry } from './bootstrap.ts'
import { atPort, type InitOptions } from './options.ts'
import type { InitPlan } from './plan.ts'
import type { Workspace } from './workspace.ts'

/** The node port of the chart's Service `keelson-api`. */
const API_PORT = 30_443
const CONTEXT_FILE = '/var/lib/keelson/coordinator/config.yaml'
const POOL = 'main'

/** Returns once all components are ready. */
export async function installBundle(
  session: Session,
  kubectl: Kubectl,
  { bundle }: InitPlan,
  options: InitOptions,
): Promise<void> {
  session.progress.note(`applying the bundle ${bundle.name}`)
  await applyBundle({ ...session, print: async () => undefined }, bundle.name, {
    ...options,
    kubeconfig: kubectl,
    set: Object.entries(bundle.settings),
    takeOver: [],
    replace: false,
    dryRun: false,
    wait: true,
  })

  const { addresses } = options
  if (!addresses) return

  const list = JSON.stringify({
    apiVersion: 'v1',
    kind: 'List',
    items: addressPoolObjects({ addresses }),
  })

  const apply = ['apply', '--server-side', '--namespace=cozy-metallb', '--filename', 'list.json']
  await retry(session, 'MetalLB', () => kubectl.runOther('kubectl', apply, { 'list.json': list }))
}

/** Saves the administrator's context, and makes it current. */
export async function connectCli(
  session: Session,
  kubectl: Kubectl,
  workspace: Workspace,
): Promise<void> {
  const pod = ['--namespace=keelson', 'keelson-coordinator-0', '--container=coordinator']
  const text = await retry(session, "the coordinator's context", () =>
    kubectl.run('exec', ...pod, '--', 'cat', CONTEXT_FILE),
  )

  const [context] = (await parseContexts(text, CONTEXT_FILE)).contexts
  const servers = workspace.state()!.controlPlanes.map((host) => atPort(host, API_PORT))
  const saved = await saveCredentials(session.terminal, { ...context!, servers }, workspace.name)
  session.progress.note(`saved the context "${saved.name}" in ${saved.path}`)
  await session.reconnect()
}

/** Waits for each node's agent, and gives the node its pool. */
export async function createPools(
  session: Session,
  workspace: Workspace,
  { nodes }: InitPlan,
): Promise<void> {
  const client = await session.client()

  for (const node of nodes) {
    const { hostname: name } = await workspace.onNode(node, readMachine)
    await retry(session, `the agent on ${name}`, async () => {
      const { status } = (await client.call(NodeServiceService.getNode, { name })).node!
      return status?.phase === NodePhase.NODE_PHASE_ONLINE
    })

    if (node.poolDisks.length > 0) await naming(name, createPool(session, name, node.poolDisks))
  }
}

async function createPool(session: Session, node: string, disks: readonly string[]): Promise<void> {
  const client = await session.client()
  const { createStoragePool, getStoragePool } = StoragePoolServiceService
  let answer = await ifFound(client.call(getStoragePool, { name: POOL, node }))

  if (!answer) {
    await retry(session, `the disks of ${node}`, async () => {
      const request = { node, sections: ['disks'] }
      const { hardware } = await client.call(NodeServiceService.getNodeHardware, request)
      const facts = hardware?.sections[0]?.facts
      return facts?.$case === 'disks' && facts.value.disks.some(({ usage }) => usage)
    })

    // Without `wipe`, the agent refuses a disk with data, also if the reboot has renamed the disks.
    session.progress.note(`${node}: creating the pool ${POOL} on ${disks.join(', ')}`)
    const spec = { node, kind: poolKindValue('LVM_THIN'), disks: [...disks] }
    const request = requestFor(createStoragePool, { name: POOL, spec })
    answer = await client.call(createStoragePool, request)
  }

  await waitForPool(session, answer.storagePool!, 'ready')
}
