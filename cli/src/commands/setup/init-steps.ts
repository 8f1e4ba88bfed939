/** Carries out a confirmed plan of `cluster init`. Every step can be interrupted and repeated. */

import { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { type Credentials, saveCredentials } from '../../context/index.ts'
import {
  type Answers,
  type ControlPlaneServer,
  deliverRelease,
  type InitPlan,
  installStateBackups,
  onEachServer,
  type Planned,
  type Release,
  recordNode,
  runStateBackup,
  SETTINGS_FILE,
  type Server,
  setUpControlPlane,
  writeRecord,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { saveArchiveKey } from '../cluster/lifecycle/saved-key.ts'
import { untilHealthy } from '../node/agent-health.ts'
import { readCredentials, sessionFor } from './api-session.ts'
import { storeDefaults } from './defaults.ts'
import { chooseEncryption } from './encryption.ts'
import { extendNatRules } from './existing-nodes.ts'
import { connectBridge, connectNat, createNetworks, prepareNat, subnetsOf } from './networks.ts'
import { joinServer, type NodeSoftware, prepareServer } from './nodes.ts'
import { testReplication } from './verify.ts'

/** What the steps need besides the plan. */
export interface InitInputs extends NodeSoftware {
  readonly release: Release
  readonly answers: Answers
  readonly publicKeys: readonly string[]
}

/** A session for the cluster, and the name of its saved context. */
export interface OpenCluster {
  readonly api: Session
  readonly context: string
}

/** The servers that are etcd members. */
export function controlPlaneOf({ servers }: InitPlan<Server>): ControlPlaneServer[] {
  return servers.flatMap(({ host, name, plan: { address, role } }) =>
    role === 'node' ? [] : { name, address, host, role },
  )
}

/** Whether the plan creates the control plane, or grows it to three members. */
export function changesControlPlane({ cluster, previous }: InitPlan): boolean {
  return !previous || (previous.members.length < 3 && cluster.members.length >= 3)
}

/** Runs all steps. */
export async function buildCluster(
  session: Session,
  plan: InitPlan<Server>,
  inputs: InitInputs,
  cleanup: DisposableStack,
): Promise<OpenCluster> {
  const { cluster, previous, servers } = plan
  const { agent, answers, release } = inputs
  const record = (isFinished: boolean): Promise<void> =>
    onEachServer(session, servers, (server) =>
      writeRecord(server.host, {
        server: server.plan,
        drbd: inputs.drbd.source,
        isComplete: isFinished || !isNew(server),
        cluster,
        completedCluster: isFinished ? cluster : previous,
      }),
    )

  await record(false)
  await extendNatRules(session, servers, servers)
  await onEachServer(session, servers, async (server, own) => {
    const needsRelease = server.plan.role !== 'node' && !server.survey.controlPlane.isManaged
    await Promise.all([
      prepareServer(own, server, inputs),
      needsRelease && deliverRelease(server.host, release),
    ])
  })

  const report = (server: string, text: string): void => session.progress.note(`${server}: ${text}`)
  const credentials = changesControlPlane(plan)
    ? await setUpControlPlane(session, controlPlaneOf(plan), { release, report })
    : undefined

  const { api, context } = await openCluster(session, plan, credentials, cleanup)
  const { status } = await (await api.client()).call(ClusterServiceService.getClusterStatus, {})
  await saveArchiveKey(api)
  await chooseEncryption(api, plan)
  await onEachServer(api, servers, async (server, own) => {
    if (isNew(server)) {
      await joinServer(own, server, { agent, answers, clusterId: status!.clusterId })
    } else if (credentials) {
      await updateCoordinatorList(own, server)
    }
  })
  await connectUplink(api, plan)
  await storeDefaults(api, plan, inputs.publicKeys)
  if (servers.some(isNew)) await testReplication(api, cluster.replicas)
  if (credentials) await scheduleStateBackups(session, plan)

  await record(true)
  return { api, context }
}

function isNew({ survey }: Planned): boolean {
  return !survey.record?.isComplete
}

/** Saves the context and the nodes' SSH addresses. Without credentials, fetches them over SSH. */
export async function openCluster(
  session: Session,
  { servers }: InitPlan<Server>,
  given: Credentials | undefined,
  cleanup: DisposableStack,
): Promise<OpenCluster> {
  const { progress, terminal } = session
  const credentials = given ?? (await readCredentials(servers))
  if (!credentials) {
    throw new KeelsonError('FAILED_PRECONDITION', 'none of these servers runs a coordinator')
  }

  const { name, path } = await saveCredentials(terminal, credentials, session.context)
  for (const server of servers) await recordNode(terminal, server.name, server.ssh)
  progress.note(`using the context "${name}" in ${path}`)

  for (const variable of ['KEELSON_SERVER', 'KEELSON_TOKEN', 'KEELSON_CA']) {
    if (terminal.env[variable]) progress.warn(`${variable} overrides this context; unset it`)
  }

  return { api: sessionFor(session, credentials, cleanup), context: name }
}

/** An agent tests a change of its management interface against its configured coordinators. */
async function updateCoordinatorList(session: Session, { host, name }: Server): Promise<void> {
  session.progress.note('restarting the agent with all coordinators')
  await host.run(`set -e
    sed -i 's/^KEELSON_SERVER=.*/KEELSON_SERVER=${(await session.servers()).join(',')}/' ${SETTINGS_FILE}
    systemctl restart keelson-agent`)
  await untilHealthy(session, name, new Map(), session.timeoutMs)
}

async function connectUplink(
  api: Session,
  { cluster, previous, servers }: InitPlan<Server>,
): Promise<void> {
  const { uplink } = cluster
  const isChanged = !sameData(uplink, previous?.uplink)
  const pending = servers.filter((one) => one.plan.role !== 'witness' && (isChanged || isNew(one)))
  if (uplink.kind === 'nat') {
    await onEachServer(api, pending, async (server, own) => {
      await prepareNat(own, server, servers.flatMap(subnetsOf))
      await connectNat(own, server)
    })
  }

  if (uplink.kind === 'bridge') {
    for (const server of pending) await connectBridge(api, server, uplink.interface)
  }

  if (isChanged) await createNetworks(api, cluster)
}

function scheduleStateBackups(session: Session, plan: InitPlan<Server>): Promise<void> {
  const coordinators = controlPlaneOf(plan).filter(({ role }) => role === 'coordinator')
  return onEachServer(session, coordinators, async ({ host }, { progress }) => {
    progress.note('backing up the cluster state')
    await installStateBackups(host)
    await runStateBackup(host)
  })
}
