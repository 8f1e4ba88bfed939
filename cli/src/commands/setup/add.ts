/** `keelson node add`: set up new or reinstalled Debian servers as complete nodes of a cluster. */

import { isIPv4 } from 'node:net'
import {
  type Bridge,
  BridgeServiceService,
  ClusterServiceService,
  type Node,
  NodeServiceService,
} from '@keelson/shared/api'
import { checkName, hostOf, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import { type Client, listEvery } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { cidrContains } from '../../resource/index.ts'
import {
  AGENT_MACHINE,
  agentFlag,
  askForDisks,
  checkAddresses,
  checkConnectivity,
  checkDiskAnswers,
  checkDistinct,
  checkPoolDirectories,
  checkServer,
  checkSuitable,
  checkUplinkInterface,
  chooseDrbd,
  confirmPlan,
  createReport,
  type DrbdSource,
  findAgent,
  loginFlags,
  NAT_BRIDGE,
  onEachServer,
  openServers,
  type PackedAgent,
  type Planned,
  planServer,
  planView,
  preflight,
  type Report,
  recordNode,
  refuseFailures,
  requireLinuxWorkstation,
  type Server,
  type ServerAnswers,
  type SetupPlan,
  serverFlags,
  UPLINK_BRIDGE,
  writeRecord,
} from '../../servers/index.ts'
import {
  defineVerb,
  mutationFlags,
  refuseFlags,
  restArguments,
  type Session,
  text,
  toggle,
} from '../../verb/index.ts'
import { createLogins } from '../cluster/lifecycle/index.ts'
import { joinPlatform } from '../platform/index.ts'
import { addAgentOnly, agentOnlyFlags } from './agent-only.ts'
import { withRetries } from './api-session.ts'
import { hasTunnels } from './encryption.ts'
import { presenceOf } from './enrollment.ts'
import { type ExistingNodes, extendNatRules, openExistingNodes } from './existing-nodes.ts'
import { connectBridge, connectNat, prepareNat, subnetsOf } from './networks.ts'
import { joinServer, type NodeSoftware, prepareServer } from './nodes.ts'

/** What a new node must match. */
interface ExistingCluster extends ExistingNodes {
  readonly clusterId: string
  /** The running coordinators; empty with an embedded store. */
  readonly coordinators: readonly string[]
  /** The node names and IP addresses of the etcd members that are down. */
  readonly failedMembers: readonly string[]
  readonly bridges: readonly Bridge[]
  /** The IPv4 addresses of nodes and coordinators. */
  readonly addresses: readonly string[]
  /** Empty if no node has DRBD. */
  readonly drbdVersion: string
}

interface AddAnswers extends ServerAnswers {
  readonly reinstalled: boolean
  readonly uplink: string | undefined
}

const FULL_SETUP_FLAGS = ['uplink', ...Object.keys(serverFlags)].filter(
  (name) => name !== 'label' && !(name in loginFlags),
)

/** `node add`. */
export const add = defineVerb({
  name: 'add',
  summary: 'set up Debian servers as nodes over SSH, with packages, DRBD, a pool and the uplink',
  description:
    'Runs the checks and node steps of cluster init, and asks before it changes anything. ' +
    'Repeat the command to resume it. --profile, --install-packages and --coordinator need ' +
    '--agent-only.',
  args: { servers: restArguments('SSH addresses, such as ssh://root@10.0.0.4') },
  flags: {
    name: text('name', "node name, for a single server (default: the server's hostname)"),
    reinstalled: toggle('rejoin as the offline node of this name, and keep its pools and replicas'),
    uplink: text(
      'interface|none',
      'interface of a bridged uplink (default: as on the other nodes)',
    ),
    ...serverFlags,
    agentOnly: toggle('install only the agent on one server, without DRBD, a pool or an uplink'),
    ...agentOnlyFlags,
    agent: agentFlag,
    yes: toggle('apply the plan without asking'),
    ...mutationFlags,
  },
  examples: [
    'node add ssh://n4',
    'node add ssh://n4 ssh://n5 --drbd linbit --disks blank --yes',
    'node add ssh://n2 --reinstalled --dry-run',
  ],
  async run({ args, flags, session }) {
    if (!flags.agent) requireLinuxWorkstation()

    const urls = checkAddresses(args.servers)

    if (flags.agentOnly) {
      refuseFlags(flags, FULL_SETUP_FLAGS, 'does not apply with --agent-only')
      if (urls.length > 1) throw usageError('--agent-only needs a single server')
      return addAgentOnly(session, urls[0]!, {
        ...flags,
        hostKey: undefined,
        trustedKeys: flags.hostKey,
      })
    }

    refuseFlags(flags, Object.keys(agentOnlyFlags), 'needs --agent-only')

    const name = flags.name && checkName('node', flags.name)
    if (name && urls.length > 1) throw usageError('--name needs a single server')

    if (flags.reinstalled && (flags.disks.length > 0 || flags.poolDirectory)) {
      throw usageError('a reinstalled node keeps its pools; omit --disks and --pool-directory')
    }

    const client = await session.client()
    const cluster = await readCluster(client)
    const coordinators = (
      cluster.coordinators.length > 0 ? cluster.coordinators : await session.servers()
    ).map(checkServer)

    using cleanup = new DisposableStack()
    const report = createReport()
    const opened = await openServers(session, urls, { login: flags, coordinators, report, cleanup })
    if (opened.length === 0) refuseFailures(report.problems)

    const servers = opened.map((one) => asCandidate(one, name, cluster))
    let answers: AddAnswers = flags
    if (cluster.drbdVersion.startsWith('8.')) answers = { ...answers, drbd: answers.drbd ?? '8.4' }

    if (!flags.yes && !flags.reinstalled && !report.hasFailures()) {
      answers = await askForDisks(session, servers, answers)
    }

    const agent = await findAgent(session, flags.agent)
    const planned = planAddition(servers, cluster, answers, agent, report)
    const logins = cleanup.use(createLogins(session, { ...flags, ssh: [] }))
    const existing = await openExistingNodes(session, logins, cluster, planned)
    await checkPoolDirectories(planned, report)
    await checkConnectivity(planned, await hasTunnels(client), report, existing)

    const { drbd } = await chooseDrbd(session, planned, answers, report, !flags.yes)
    if (drbd) checkDrbdVersion(drbd.source, cluster, report)

    const plan: SetupPlan<Server> = { servers: planned, drbd: drbd?.source }
    const hasPlatform = cluster.nodes.some(({ meta }) => PLATFORM_ROLE_LABEL in meta!.labels)
    if (hasPlatform) report.warn('', 'the new nodes also join Kubernetes, as with platform install')

    session.progress.clear()
    if (flags.dryRun) await session.print(planView(plan, report.problems))

    refuseFailures(report.problems)
    if (flags.dryRun) return

    const pending = plan.servers.filter((one) => !one.survey.record?.isComplete)
    if (pending.length > 0) await confirmPlan(session, plan, report, answers, flags.yes)

    const api = { ...withRetries(session, client), servers: async () => coordinators }
    await extendNatRules(session, [...existing, ...servers], plan.servers)
    await addServers(api, pending, cluster, answers, { agent, drbd: drbd! })
    for (const server of servers) await recordNode(session.terminal, server.name, server.ssh)
    for (const server of plan.servers) warnOfLostMember(session, server, cluster)

    if (hasPlatform) {
      // Releases the servers' locks, which joining takes again.
      cleanup.dispose()
      const { dryRun, hostKey, identityFile } = flags
      await joinPlatform(session, { dryRun, hostKey, identityFile, ssh: [] })
    }

    const nodes = plan.servers.map((one) => ({ name: one.name, changed: pending.includes(one) }))
    await session.print({
      json: { nodes },
      names: nodes.map((node) => `node/${node.name}`),
      human: () =>
        nodes
          .map((node) => `node/${node.name} is ${node.changed ? 'ready' : 'already set up'}\n`)
          .join(''),
    })
  },
})

function warnOfLostMember(
  { progress }: Session,
  { name, plan, ssh, survey }: Planned,
  { failedMembers }: ExistingCluster,
): void {
  if (
    !survey.controlPlane.isManaged &&
    [name, plan.address].some((one) => failedMembers.includes(one))
  ) {
    progress.warn(
      `the etcd member of ${name} is still down; run: keelson cluster coordinator replace ${name} ${ssh}`,
    )
  }
}

async function readCluster(client: Client): Promise<ExistingCluster> {
  const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
  const nodes = await listEvery(client, NodeServiceService.listNodes, {}, (page) => page.nodes)

  const bridges = await listEvery(
    client,
    BridgeServiceService.listBridges,
    {},
    (page) => page.bridges,
  )

  const coordinators = status!.coordinators.map(({ address }) => address)
  const addresses = [
    ...coordinators.map((one) => one.replace(/:\d+$/, '')),
    ...nodes.map((node) => node.status?.replication?.address ?? ''),
  ]

  return {
    clusterId: status!.clusterId,
    coordinators,
    addresses: addresses.filter((one) => isIPv4(one)),
    failedMembers: status!.storeMembers
      .filter(({ problem }) => problem)
      .flatMap(({ endpoint, node = '' }) => [node, hostOf(endpoint)]),
    natNodes: bridges.filter(({ meta }) => meta?.name === NAT_BRIDGE).map(({ spec }) => spec!.node),
    nodes,
    bridges,
    drbdVersion: nodes.map((node) => node.status?.replication?.moduleVersion).find(Boolean) ?? '',
  }
}

/** Applies --name to a new server, and forgets the plan of a node that the cluster has deleted. */
function asCandidate(server: Server, name: string | undefined, cluster: ExistingCluster): Server {
  const { survey } = server
  if (survey.record?.isComplete && !nodeOf(cluster, server)) {
    return { ...server, survey: { ...survey, record: undefined } }
  }

  return name && !survey.record && !survey.agent.node ? { ...server, name } : server
}

function nodeOf({ nodes }: ExistingCluster, { name }: Server): Node | undefined {
  return nodes.find(({ meta }) => meta?.name === name)
}

/** The interface to bridge, if any. The agent of a reinstalled node restores its own bridges. */
function uplinkOf(
  { bridges }: ExistingCluster,
  { reinstalled, uplink }: AddAnswers,
): string | undefined {
  if (reinstalled || uplink === 'none') return undefined
  return uplink ?? bridges.find(({ meta }) => meta?.name === UPLINK_BRIDGE)?.spec?.ports[0]
}

function planAddition(
  surveyed: readonly Server[],
  cluster: ExistingCluster,
  answers: AddAnswers,
  agent: PackedAgent,
  report: Report,
): Planned<Server>[] {
  const { clusterId } = cluster
  const { reinstalled } = answers
  const uplink = uplinkOf(cluster, answers)
  const build = { agent, machine: AGENT_MACHINE }
  const servers = surveyed.map((server) => {
    const { name, survey } = server
    const node = nodeOf(cluster, server)
    const role = node?.spec?.witness ? 'witness' : 'node'
    const replicationNetwork = answers.replicationNetwork ?? replicationSubnetOf(server, cluster)
    const plan = planServer(server, role, !reinstalled, { ...answers, replicationNetwork }, report)
    checkSuitable(
      server,
      { ...plan, labels: { ...node?.meta?.labels, ...plan.labels } },
      build,
      report,
    )

    for (const check of preflight(survey, {
      ...build,
      clusterId,
      reinstalled,
      presence: presenceOf(node),
    })) {
      if (['agent', 'name'].includes(check.name ?? '') && check.result !== 'ok') {
        report.fail(name, `${check.name}: ${check.text}`)
      }
    }

    if (survey.unreachable.length > 0) {
      report.fail(name, `cannot reach ${survey.unreachable.join(', ')}; check the firewalls`)
    }

    if (survey.controlPlane.clusterId !== '' && survey.controlPlane.clusterId !== clusterId) {
      report.fail(name, `is a coordinator of another cluster, ${survey.controlPlane.clusterId}`)
    }

    if (survey.record?.cluster && !survey.record.isComplete) {
      report.fail(
        name,
        'is part of an unfinished cluster init; repeat that, or run keelson cluster reset',
      )
    }

    if (uplink) checkUplinkInterface({ ...server, plan }, uplink, true, report)
    return { ...server, plan }
  })

  checkDistinct(servers, report)
  checkDiskAnswers(servers, answers, report)
  return servers
}

function checkDrbdVersion(
  drbd: DrbdSource,
  { drbdVersion }: ExistingCluster,
  report: Report,
): void {
  if (drbdVersion && (drbd === '8.4') !== drbdVersion.startsWith('8.')) {
    report.fail(
      '',
      `the cluster uses DRBD ${drbdVersion}, and all nodes need the same major version`,
    )
  }
}

/** The server's subnet in which the other nodes replicate. */
function replicationSubnetOf({ survey }: Server, { nodes }: ExistingCluster): string | undefined {
  return survey.links
    .flatMap(({ addresses }) => addresses)
    .find((cidr) =>
      nodes.some(({ status }) => cidrContains(cidr, status?.replication?.address ?? '')),
    )
}

async function addServers(
  api: Session,
  servers: readonly Planned<Server>[],
  cluster: ExistingCluster,
  answers: AddAnswers,
  software: NodeSoftware,
): Promise<void> {
  const { clusterId } = cluster
  const { agent, drbd } = software
  const hasNat = cluster.natNodes.length > 0 && answers.uplink !== 'none'
  const record = ({ host, plan, survey }: Planned<Server>, isComplete: boolean): Promise<void> =>
    writeRecord(host, { ...survey.record, server: plan, drbd: drbd.source, isComplete })

  await onEachServer(api, servers, async (server, own) => {
    await record(server, false)
    await prepareServer(own, server, software)

    const needsNat = hasNat && server.plan.role !== 'witness'
    if (needsNat) {
      await prepareNat(own, server, [...servers.flatMap(subnetsOf), ...cluster.addresses])
    }

    await joinServer(own, server, { agent, answers, clusterId, reinstalled: answers.reinstalled })
    if (needsNat) await connectNat(own, server)
  })

  const uplink = uplinkOf(cluster, answers)
  for (const server of servers) {
    if (uplink) await connectBridge(api, server, uplink)

    await record(server, true)
  }
}
