/** `keelson node enroll`: enroll a Debian server as a node over SSH. */
import {
  ClusterServiceService,
  GetNodeResponse,
  HardwareProfileServiceService,
  type Node,
  NodePhase,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { rowView } from '../../resource/index.ts'
import {
  agentFlag,
  aptInstall,
  checkServer,
  connectHost,
  type DesiredInstallation,
  deliverAgent,
  type EnrollmentSurvey,
  enrollmentSections,
  findAgent,
  followAgent,
  type Presence,
  parseSshAddress,
  preflight,
  readUnit,
  recordNode,
  refuseFailures,
  renderSettings,
  type Step,
  sshLoginFlags,
  sshUrl,
  startAgent,
  stepsToJoin,
  surveyHost,
  TOKEN_FILE,
  writeService,
  writeToken,
} from '../../servers/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  type Session,
  text,
  texts,
  toggle,
} from '../../verb/index.ts'
import { findNode, untilHealthy } from './agent-health.ts'
import { assignProfile, checkProfile } from './enroll-profile.ts'
import { describeEnrollment, enrollmentView } from './enrollment-view.ts'
import { nodeKind } from './kind.ts'

/** Allows for uploading 50 MB and starting the agent on a slow node. */
const PATIENCE_MS = 600_000
const TOKEN_SECONDS = 3_600
/** What `uname -m` says where Node says this. */
const MACHINES: Readonly<Record<string, string>> = { x64: 'x86_64', arm64: 'aarch64' }
/** The architecture of the agent that this CLI builds. */
export const AGENT_MACHINE: string = MACHINES[process.arch] ?? process.arch

/** `node enroll`. */
export const enroll = defineVerb({
  name: 'enroll',
  summary: 'enroll a Debian server as a node over SSH',
  description:
    'Runs preflight checks, installs the agent as a service and waits for the node to come ' +
    'online. Data disks are not touched. The command is safe to repeat and skips completed ' +
    'steps. Confirm a new SSH host key at the prompt, or pass --host-key.',
  args: { address: argument('SSH address of the server, such as ssh://root@10.0.0.5') },
  flags: {
    name: text('name', "node name (default: the server's hostname)"),
    label: labels('label of the node; may be repeated'),
    profile: text('name', 'hardware profile to assign to the node', { complete: 'profile' }),
    ...sshLoginFlags,
    installPackages: toggle('install missing Debian packages: lvm2, drbd-utils, …'),
    reinstalled: toggle('rejoin as the offline node of this name, and keep its pools and replicas'),
    coordinator: texts(
      'host:port',
      'coordinator addresses for the agent (default: those that the CLI uses)',
    ),
    agent: agentFlag,
    ...mutationFlags,
  },
  examples: [
    'node enroll ssh://root@10.0.0.5 --dry-run',
    'node enroll 10.0.0.5 --install-packages --label topology.kubernetes.io/rack=a',
    'node enroll ssh://admin@10.0.0.5:2222 --name n7 --identity-file ~/.ssh/rack',
    'node enroll 10.0.0.5 --name n2 --reinstalled --install-packages',
    'node enroll 10.0.0.5 --profile dell-r660-10nvme',
  ],
  async run({ args, flags, session }) {
    const address = parseSshAddress(args.address)
    const client = await session.client()
    const { profile } = flags
    const { getHardwareProfile } = HardwareProfileServiceService
    if (profile) await client.call(getHardwareProfile, { name: profile })
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const clusterId = status?.clusterId ?? ''
    const servers = (
      flags.coordinator.length > 0 ? flags.coordinator : await session.servers()
    ).map(checkServer)
    const agent = await findAgent(session, flags.agent)
    session.progress.show(`checking ${sshUrl(address)}`)
    const host = await connectHost(session, address, flags)
    try {
      const survey = await surveyHost(
        host,
        enrollmentSections(servers, () => session.terminal.clock.now()),
      )
      const node = checkName('node', survey.agent.node || flags.name || nodeNameOf(survey.hostName))
      const settings = renderSettings({ servers, node, labels: flags.label })
      const { installPackages, reinstalled } = flags
      const machine = AGENT_MACHINE
      const known = await findNode(client, node)
      const membership = { clusterId, agent, machine, reinstalled, presence: presenceOf(known) }
      const wish = { ...membership, unit: await readUnit(), settings, installPackages }
      const member = survey.agent.clusterId === clusterId ? known : undefined
      const checks = [
        ...preflight(survey, membership),
        ...(profile ? [checkProfile(profile, member)] : []),
      ]
      const enrollment = { node, survey, checks, steps: stepsToJoin(survey, wish) }
      if (flags.dryRun) await session.print(enrollmentView(enrollment))
      else for (const line of describeEnrollment(enrollment)) session.progress.note(line)
      refuseFailures(checks, `${node} cannot join: preflight checks failed`)
      if (flags.dryRun) return
      let joined = await runEnrollment(session, host, enrollment, wish)
      await recordNode(session.terminal, node, sshUrl(address))
      if (profile && !member) joined = await assignProfile(session, node, profile)
      session.progress.clear()
      await session.print(rowView(nodeKind, joined, GetNodeResponse.toJSON({ node: joined })))
    } finally {
      host.close()
    }
  },
})

/** Whether the cluster has the node, and whether it is online. */
export function presenceOf(node: Node | undefined): Presence {
  if (node === undefined) return 'unknown'
  return node.status?.phase === NodePhase.NODE_PHASE_ONLINE ? 'online' : 'away'
}

/** Performs the steps, and waits until the node is online. */
export async function runEnrollment(
  session: Session,
  host: RemoteHost,
  { node, steps, survey }: { node: string; steps: readonly Step[]; survey: EnrollmentSurvey },
  wish: DesiredInstallation,
): Promise<Node> {
  const { progress, terminal } = session
  const client = await session.client()
  const timeoutMs = session.givenTimeoutMs ?? PATIENCE_MS
  const done = new AbortController()
  const actions: Readonly<Record<Step, () => Promise<void>>> = {
    packages: () => aptInstall(host, survey.missingPackages, progress.show),
    agent: () => deliverAgent(session, host, wish.agent),
    service: () => writeService(host, wish),
    async revoke() {
      // The earlier steps take minutes, in which the real owner of the name may have returned.
      if (presenceOf(await findNode(client, node)) === 'online')
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `node/${node} has come online, so it is not replaced`,
        )
      await client.call(ClusterServiceService.revokeNodeCertificate, { node, dryRun: false })
    },
    async token() {
      const request = { validForSeconds: TOKEN_SECONDS, uses: 1, node }
      const { token } = await client.call(ClusterServiceService.createJoinToken, request)
      await writeToken(host, token)
    },
    async start() {
      const signal = AbortSignal.any([terminal.signal, done.signal])
      void followAgent(host, (line) => progress.note(`  ${node}: ${line}`), signal)
      await startAgent(host)
    },
  }
  try {
    for (const step of steps) await actions[step]()
    const found = await untilHealthy(session, node, new Map(), timeoutMs)
    await host.run(`rm -f ${TOKEN_FILE}`)
    return found
  } finally {
    done.abort()
  }
}
