/** `keelson node add --agent-only`: install the agent on one server, and nothing else. */
import {
  ClusterServiceService,
  GetNodeResponse,
  HardwareProfileServiceService,
} from '@keelson/shared/api'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { rowView } from '../../resource/index.ts'
import {
  AGENT_MACHINE,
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
  sshUrl,
  stepsToJoin,
  surveyHost,
} from '../../servers/index.ts'
import {
  type Arguments,
  type Invocation,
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

/** The flags of `node add` that also apply to this mode. */
interface CommonValues extends SshLoginValues {
  readonly name: string | undefined
  readonly label: Readonly<Record<string, string>>
  readonly reinstalled: boolean
  readonly agent: string | undefined
  readonly dryRun: boolean
}

/** Enrolls one server, without DRBD, a pool or an uplink, and prints the result. */
export async function addAgentOnly(
  session: Session,
  url: string,
  flags: Invocation<Arguments, typeof agentOnlyFlags>['flags'] & CommonValues,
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
