/** Logs in to the server that a command names, and determines its name and address. */
import { isIP } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { duration } from '../../../output/index.ts'
import {
  agentSection,
  CONTROL_PLANE_PACKAGES,
  clockSection,
  controlPlaneSection,
  ensurePackages,
  failedCheck,
  type InspectedServer,
  naming,
  parseSshAddress,
  refuseProblems,
  releaseFlag,
  type Survey,
  sshUrl,
  subnetOf,
  surveyHost,
  systemSection,
} from '../../../servers/index.ts'
import { type Session, text } from '../../../verb/index.ts'
import { type Logins, loginFlags } from './logins.ts'

/** Flags of the commands that set up a server. */
export const newServerFlags = {
  name: text('name', "the server's name (default: its node name or hostname)"),
  address: text('ip', 'its IP address on the cluster network (default: detected)'),
  release: releaseFlag,
  ...loginFlags,
} as const

/** What the user has said about the server. */
export interface NewServerValues {
  readonly name: string | undefined
  readonly address: string | undefined
}

/** A server that a command names. */
export interface NewServer extends InspectedServer {
  readonly url: string
  readonly survey: Pick<Survey, 'agent'>
  /** The subnet of its address; absent for IPv6. */
  readonly ipv4Subnet: string | undefined
}

const CLOCK_LIMIT_MS = 60_000

/** By default its address is the one with which it reaches `peer`, or its only one. */
export async function openNewServer(
  session: Session,
  logins: Logins,
  url: string,
  given: NewServerValues,
  peer?: string,
): Promise<NewServer> {
  const ssh = parseSshAddress(url)
  const host = await logins.connect(ssh)
  await logins.lock(host, ssh.host)

  const survey = await surveyHost(host, [
    clockSection(() => session.terminal.clock.now()),
    systemSection,
    agentSection,
    controlPlaneSection,
  ])

  const state = survey.controlPlane
  const member = state.hasEtcdData ? state : undefined
  const name = checkName(
    'node',
    member?.memberName || survey.agent.node || given.name || nodeNameOf(survey.hostName),
  )

  const links = await host.run('ip -o address show scope global')
  const own = [...links.matchAll(/ inet6? ([^/ ]+)/g)].map((match) => match[1]!)
  const route = peer && isIP(peer) ? await host.run(`ip route get ${peer} || true`) : ''
  const detected = / src (\S+)/.exec(route)?.[1] ?? (own.length === 1 ? own[0] : undefined)
  const address = member?.memberAddress ?? given.address ?? detected
  if (address === undefined || !own.includes(address)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${name} ${address ? `lacks the address ${address}` : 'has several addresses'}`,
      {
        details: member
          ? ['its etcd member needs it']
          : [`pass --address with one of ${own.join(', ')}`],
      },
    )
  }

  const skewMs = Math.abs(survey.clockAheadMs)
  const problems = [
    !survey.hasSystemd && 'systemd is not running',
    skewMs > CLOCK_LIMIT_MS && `its clock is off by ${duration(skewMs)}`,
    given.name !== undefined &&
      given.name !== name &&
      `already has this name, and cannot become ${given.name}`,
  ]

  refuseProblems(problems.flatMap((problem) => (problem ? failedCheck(name, problem) : [])))

  const cidr = links.split(/\s+/).find((word) => word.startsWith(`${address}/`))
  const ipv4Subnet = isIP(address) === 4 ? subnetOf(cidr ?? `${address}/32`) : undefined
  return { name, address, ipv4Subnet, host, role: 'coordinator', state, survey, url: sshUrl(ssh) }
}

/** Installs etcd and the other Debian packages, if they are missing. */
export function installControlPlanePackages(
  { progress }: Session,
  { host, name }: InspectedServer,
): Promise<void> {
  return naming(
    name,
    ensurePackages(host, CONTROL_PLANE_PACKAGES, (line) => progress.show(`${name}: ${line}`)),
  )
}
