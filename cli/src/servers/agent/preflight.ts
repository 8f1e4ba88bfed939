/**
 * Checks whether a server can join the cluster, from the facts that `survey.ts` collected. Pure, so
 * that it is tested by table.
 */
import { duration, size } from '../../output/index.ts'
import type { Check } from '../host/index.ts'
import type { PackedAgent } from './packed-agent.ts'
import type { EnrollmentSurvey } from './survey.ts'

/**
 * The status of the node with the SSH host's current or intended name; it may be another server.
 */
export type Presence = 'unknown' | 'away' | 'online'

/** The node's intended cluster membership. */
export interface Membership {
  readonly clusterId: string
  readonly presence: Presence
  /** The user says that the server is the offline node of that name. */
  readonly reinstalled?: boolean
  readonly agent: PackedAgent
  /** As `uname -m` names what the executable is for. */
  readonly machine: string
}

/**
 * TLS and the cluster's records tolerate this much skew; more indicates an unsynchronized clock.
 */
const CLOCK_WARNING_MS = 500
const CLOCK_LIMIT_MS = 60_000
const DRBD_PORT = /^tcp\/(7\d{3})$/

/** All checks, in a fixed order. */
export function preflight(survey: EnrollmentSurvey, membership: Membership): Check[] {
  const { agent, freeOptBytes: freeBytes, hasSystemd, machine, missingPackages } = survey
  const takenPorts = survey.listening.flatMap((socket) => DRBD_PORT.exec(socket)?.[1] ?? [])
  const neededBytes = 2 * membership.agent.sizeBytes
  const clock = Math.abs(survey.clockAheadMs)
  const foreign = agent.clusterId !== '' && agent.clusterId !== membership.clusterId
  const check = (name: string, result: Check['result'], text: string): Check => ({
    name,
    result,
    text,
  })

  return [
    check(
      'system',
      survey.isDebian ? 'ok' : 'warning',
      `${survey.os}, Linux ${survey.kernel}${survey.isDebian ? '' : ': only Debian is tested'}`,
    ),
    machine === membership.machine
      ? check('architecture', 'ok', machine)
      : check(
          'architecture',
          'fails',
          `${machine}, but the agent is built for ${membership.machine}; run the CLI on a Linux ${machine} computer`,
        ),
    hasSystemd
      ? check('services', 'ok', 'systemd')
      : check('services', 'fails', 'systemd is not running, but the agent requires it'),
    check(
      'clock',
      clock > CLOCK_LIMIT_MS ? 'fails' : clock > CLOCK_WARNING_MS ? 'warning' : 'ok',
      clock === 0 ? 'right' : `${duration(clock)} ${survey.clockAheadMs > 0 ? 'ahead' : 'behind'}`,
    ),
    survey.unreachable.length === 0
      ? check('coordinators', 'ok', 'reached')
      : check(
          'coordinators',
          'fails',
          `${survey.unreachable.join(', ')} not reachable from the server; pass other addresses with --coordinator`,
        ),
    check(
      'room',
      freeBytes < neededBytes ? 'fails' : 'ok',
      `${size(freeBytes)} free in /opt, ${size(neededBytes)} needed`,
    ),
    missingPackages.length === 0
      ? check('tools', 'ok', 'all installed')
      : check(
          'tools',
          'warning',
          `missing: ${missingPackages.join(' ')}; use --install-packages to install them`,
        ),
    check('kernel modules', ...judgeModules(survey)),
    takenPorts.length === 0
      ? check('ports', 'ok', 'free')
      : check('ports', 'warning', `in use, so not available for DRBD: ${takenPorts.join(' ')}`),
    foreign
      ? check('agent', 'fails', `member ${agent.node} of another cluster, ${agent.clusterId}`)
      : check('agent', 'ok', agentText(survey, membership.presence)),
    check(
      'name',
      ...(agent.clusterId === ''
        ? (membership.reinstalled ? REINSTALLED : NAMES)[membership.presence]
        : OWN_NAME),
    ),
  ]
}

function judgeModules({
  drbdVersion,
  missingModules,
}: EnrollmentSurvey): [Check['result'], string] {
  if (missingModules.length > 0) return ['warning', `missing: ${missingModules.join(' ')}`]
  if (!drbdVersion.startsWith('8.')) return ['ok', 'all installed']
  return [
    'warning',
    `DRBD ${drbdVersion} allows two replicas and no quorum; in a new cluster, install DRBD 9 before the first volume`,
  ]
}

const OWN_NAME = ['ok', 'its own'] as const
/** Results of the name check for a node that is not enrolled yet. */
const NAMES: Readonly<Record<Presence, readonly [result: Check['result'], text: string]>> = {
  unknown: ['ok', 'free'],
  away: [
    'warning',
    'used by an offline node; pass --reinstalled if this is that server, or choose another with --name',
  ],
  online: ['fails', 'used by another node, which is online; choose another with --name'],
}

const REINSTALLED: typeof NAMES = {
  unknown: ['fails', 'no node has this name; pass the former name with --name'],
  away: ['ok', 'takes over the offline node, with its pools and replicas'],
  online: ['fails', 'that node is online, so this is a different server'],
}

function agentText({ agent }: EnrollmentSurvey, presence: Presence): string {
  if (agent.clusterId === '') {
    return agent.digest === '' ? 'none yet' : 'partly installed, not enrolled yet'
  }

  const member = presence === 'unknown' ? 'deleted member' : 'member'
  return `${member} ${agent.node}, ${agent.isRunning ? 'running' : 'stopped'}`
}
