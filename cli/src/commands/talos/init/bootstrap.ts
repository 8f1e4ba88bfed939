/** Takes Talos nodes from maintenance mode to a Kubernetes cluster. */
import { gunzipSync } from 'node:zlib'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { ApplyMode, MachineServiceService } from '@keelson/shared/talos-api'
import { parseAllDocuments } from 'yaml'
import { createKubectl, type Kubectl } from '../../../kubectl/index.ts'
import { naming, waitFor } from '../../../servers/index.ts'
import {
  isEtcdRunning,
  readEtcdHealth,
  readMachine,
  requireExtensions,
  type TalosConnection,
  talosPatch,
} from '../../../talos/index.ts'
import type { Session } from '../../../verb/index.ts'
import { machineConfigOf, writeCredentials } from './machine-config.ts'
import type { InitPlan, PlannedNode } from './plan.ts'
import { describeFailure, type Workspace } from './workspace.ts'

const TAR_SIZE_OFFSET = 124
const TAR_HEADER_BYTES = 512

/** Like `waitFor`, but it retries after any error: a booting node fails in many ways. */
export function retry<T>(
  session: Session,
  what: string,
  attempt: () => Promise<T | undefined | false>,
): Promise<T> {
  return waitFor(session, what, () =>
    attempt().catch((error: unknown) => {
      const details = [describeFailure(error), 'repeat the command to continue']
      throw new KeelsonError('UNKNOWN', `still waiting for ${what}`, { details })
    }),
  )
}

/** Has a node in maintenance mode validate its configuration or, without `dryRun`, install it. */
export async function applyConfig(
  workspace: Workspace,
  plan: InitPlan,
  node: PlannedNode,
  { dryRun, secrets }: { readonly dryRun: boolean; readonly secrets: string },
): Promise<void> {
  const config = await machineConfigOf(workspace, plan, node, secrets)

  // Only the planned disk has been checked and confirmed.
  const { disk, diskSelector } = parseAllDocuments(config)[0]!.toJS().machine.install
  if (disk !== node.installation!.disk || diskSelector) {
    throw new KeelsonError('INVALID_ARGUMENT', 'a patch selects a disk; use --system-disk instead')
  }

  const request = { data: Buffer.from(config), dryRun, mode: ApplyMode.REBOOT }
  await workspace.inMaintenance(node, (talos) =>
    talos.call(MachineServiceService.applyConfiguration, request),
  )
}

/** Returns once every node has registered with Kubernetes. Skips what an earlier run has done. */
export async function bootstrapCluster(
  session: Session,
  workspace: Workspace,
  plan: InitPlan,
): Promise<Kubectl> {
  const { endpoint, nodes } = plan
  const controlPlanes = nodes.filter(({ type }) => type === 'controlplane')
  await writeCredentials(workspace, plan)
  await workspace.save({ controlPlanes: controlPlanes.map(({ host }) => host), endpoint })

  await installTalos(session, workspace, plan)
  await bootstrapEtcd(session, workspace, controlPlanes)
  await workspace.write('kubeconfig', await workspace.onNode(controlPlanes[0]!, readKubeconfig))

  session.progress.note(`waiting for Kubernetes at ${endpoint}`)

  const kubectl = createKubectl(workspace.path('kubeconfig'), session.terminal)

  // The chart chooses the coordinators' nodes once, among those that have registered.
  await retry(session, 'the nodes to register with Kubernetes', async () => {
    const registered = await kubectl.list(['nodes'], '--request-timeout=30s')
    return registered.length >= nodes.length
  })

  return kubectl
}

async function installTalos(session: Session, workspace: Workspace, plan: InitPlan): Promise<void> {
  const secrets = workspace.path('secrets.yaml')
  for (const node of plan.nodes.filter(({ installation }) => installation)) {
    session.progress.note(`${node.host}: applying the machine configuration`)
    await workspace.save({ configured: [...new Set(workspace.state()!.configured).add(node.host)] })
    await naming(node.host, applyConfig(workspace, plan, node, { dryRun: false, secrets }))
  }

  const { extensions } = talosPatch(plan.bundle.role)
  for (const node of plan.nodes) {
    const booted = retry(session, `${node.host} to boot from its disk`, async () => {
      const machine = await workspace.onNode(node, readMachine)
      return ['booting', 'running'].includes(machine.stage) && machine
    })

    await naming(
      node.host,
      booted.then((machine) => requireExtensions(machine, extensions)),
    )
  }
}

async function bootstrapEtcd(
  session: Session,
  workspace: Workspace,
  controlPlanes: readonly PlannedNode[],
): Promise<void> {
  // A second bootstrap, such as of a reinstalled node, would start a second etcd cluster.
  let exists = workspace.state()!.isBootstrapped
  for (const node of controlPlanes) exists ||= await workspace.onNode(node, isEtcdRunning)

  if (!exists) {
    // Always the same node, whatever the order of the addresses, so that it can refuse a repeat.
    const first = controlPlanes.toSorted((a, b) => a.host.localeCompare(b.host))[0]!
    session.progress.note(`${first.host}: bootstrapping etcd`)
    await retry(session, `${first.host} to bootstrap etcd`, () =>
      workspace.onNode(first, bootstrap),
    )
  }

  await workspace.save({ isBootstrapped: true })

  for (const node of controlPlanes) {
    await retry(session, `etcd on ${node.host}`, () => workspace.onNode(node, readEtcdHealth))
  }
}

async function bootstrap(talos: TalosConnection): Promise<true> {
  await talos.call(MachineServiceService.bootstrap, {}).catch((error: unknown) => {
    if (!isCode(error, 'ALREADY_EXISTS')) throw error
  })

  return true
}

/** Talos sends a tar archive with one file, and omits the padding after it. */
async function readKubeconfig(talos: TalosConnection): Promise<string> {
  const chunks = await talos.collect(MachineServiceService.kubeconfig, {})
  const archive = gunzipSync(Buffer.concat(chunks.map(({ bytes }) => bytes)))

  const size = Number.parseInt(archive.toString('ascii', TAR_SIZE_OFFSET, TAR_HEADER_BYTES), 8)
  const kubeconfig = archive.toString('utf8', TAR_HEADER_BYTES, TAR_HEADER_BYTES + size)

  // With an empty file, kubectl would use whatever API server listens on this computer.
  if (!kubeconfig) throw new KeelsonError('UNKNOWN', 'Talos has sent an empty kubeconfig')
  return kubeconfig
}
