/** `keelson node add --agent-only`, and its short form `node enroll`. */
import {
  ClusterServiceService,
  GetNodeResponse,
  HardwareProfileServiceService,
} from '@keelson/shared/api'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { rowView } from '../../resource/index.ts'
import {
  AGENT_MACHINE,
  agentFlag,
  checkServer,
  connectHost,
  type DesiredInstallation,
  enrollmentSections,
  findAgent,
  parseSshAddress,
  preflight,
  readUnit,
  recordNode,
  refuseFailures,
  renderSettings,
  type SshLoginValues,
  sshLoginFlags,
  sshUrl,
  stepsToJoin,
  surveyHost,
} from '../../servers/index.ts'
import {
  type Arguments,
  argument,
  defineVerb,
  type Invocation,
  labels,
  mutationFlags,
  type Session,
  text,
  texts,
  toggle,
} from '../../verb/index.ts'
import { findNode } from '../node/agent-health.ts'
import { nodeKind } from '../node/kind.ts'
import { assignProfile, checkProfile } from './enroll-profile.ts'
import { presenceOf, runEnrollment } from './enrollment.ts'
import { describeEnrollment, enrollmentView } from './enrollment-view.ts'

/** The flags that only this mode has. */
export const agentOnlyFlags = {
  profile: text('name', 'hardware profile to assign to the node', { complete: 'profile' }),
  installPackages: toggle('install missing Debian packages: lvm2, drbd-utils, …'),
  coordinator: texts(
    'host:port',
    'coordinator addresses for the agent (default: those that the CLI uses)',
  ),
}

const enrollFlags = {
  name: text('name', "node name (default: the server's hostname)"),
  label: labels('label of the node; may be repeated'),
  ...agentOnlyFlags,
  ...sshLoginFlags,
  reinstalled: toggle('rejoin as the offline node of this name, and keep its pools and replicas'),
  agent: agentFlag,
  ...mutationFlags,
}

/** `node enroll`. */
export const enroll = defineVerb({
  name: 'enroll',
  summary: 'enroll a Debian server as a node over SSH',
  description:
    'Short for node add --agent-only. ' +
    'Runs preflight checks, installs the agent as a service and waits for the node to come ' +
    'online. Data disks are not touched. The command is safe to repeat and skips completed ' +
    'steps. Confirm a new SSH host key at the prompt, or pass --host-key.',
  args: { address: argument('SSH address of the server, such as ssh://root@10.0.0.5') },
  flags: enrollFlags,
  examples: [
    'node enroll ssh://root@10.0.0.5 --dry-run',
    'node enroll 10.0.0.5 --install-packages --label topology.kubernetes.io/rack=a',
    'node enroll ssh://admin@10.0.0.5:2222 --name n7 --identity-file ~/.ssh/rack',
    'node enroll 10.0.0.5 --name n2 --reinstalled --install-packages',
    'node enroll 10.0.0.5 --profile dell-r660-10nvme',
  ],
  run: ({ args, flags, session }) => addAgentOnly(session, args.address, flags),
})

/** Enrolls one server, without DRBD, a pool or an uplink, and prints the result. */
export async function addAgentOnly(
  session: Session,
  url: string,
  flags: Invocation<Arguments, typeof enrollFlags>['flags'] & SshLoginValues,
): Promise<void> {
  const { installPackages, profile, reinstalled } = flags
  const { progress, terminal } = session
  const address = parseSshAddress(url)

  const client = await session.client()
  if (profile) {
    await client.call(HardwareProfileServiceService.getHardwareProfile, { name: profile })
  }

  const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
  const clusterId = status?.clusterId ?? ''
  const servers = (flags.coordinator.length > 0 ? flags.coordinator : await session.servers()).map(
    checkServer,
  )

  const agent = await findAgent(session, flags.agent)

  progress.show(`checking ${sshUrl(address)}`)

  using cleanup = new DisposableStack()
  const host = cleanup.adopt(await connectHost(session, address, flags), (one) => one.close())
  const survey = await surveyHost(
    host,
    enrollmentSections(servers, () => terminal.clock.now()),
  )

  const node = checkName('node', survey.agent.node || flags.name || nodeNameOf(survey.hostName))
  const known = await findNode(client, node)
  const member = survey.agent.clusterId === clusterId ? known : undefined
  const installation: DesiredInstallation = {
    clusterId,
    agent,
    machine: AGENT_MACHINE,
    reinstalled,
    presence: presenceOf(known),
    unit: await readUnit(),
    settings: renderSettings({ servers, node, labels: flags.label }),
    installPackages,
  }

  const checks = preflight(survey, installation)
  if (profile) checks.push(checkProfile(profile, member))

  const enrollment = { node, survey, checks, steps: stepsToJoin(survey, installation) }
  if (flags.dryRun) {
    await session.print(enrollmentView(enrollment))
  } else {
    for (const line of describeEnrollment(enrollment)) progress.note(line)
  }

  refuseFailures(checks, `${node} cannot join: preflight checks failed`)
  if (flags.dryRun) return

  let joined = await runEnrollment(session, host, enrollment, installation)
  await recordNode(terminal, node, sshUrl(address))
  if (profile && !member) joined = await assignProfile(session, node, profile)

  progress.clear()
  await session.print(rowView(nodeKind, joined, GetNodeResponse.toJSON({ node: joined })))
}
