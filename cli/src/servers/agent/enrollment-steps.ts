/** Plans and performs the steps that enroll a server over SSH. The planning is pure. */
import type { RemoteHost } from '@keelson/shared/exec'
import { drbdShutdownOrder, logText, writeFiles } from '../host/index.ts'
import { SETTINGS_FILE, TOKEN_FILE, UNIT_FILE } from './agent-files.ts'
import type { Membership } from './preflight.ts'
import type { EnrollmentSurvey } from './survey.ts'

/** One step; each can be repeated, and is left out when its work is there. */
export type Step = 'packages' | 'agent' | 'service' | 'revoke' | 'token' | 'start'

/** What each step does, for people. */
export const STEP_TEXTS: Readonly<Record<Step, string>> = {
  packages: 'install missing Debian packages',
  agent: 'send the agent',
  service: 'write unit and settings',
  revoke: 'revoke the certificate of the previous installation',
  token: 'install a join token',
  start: 'start the agent and wait until the node is online',
}

/** The agent installation that a server should have. */
export interface DesiredInstallation extends Membership {
  readonly unit: string
  readonly settings: string
  readonly installPackages: boolean
}

/**
 * The steps still to take, in their order. What a member has is left alone, also where it differs:
 * its agent is changed by an upgrade. One that is away gets a token, too: its certificate may have
 * expired. One that the cluster has deleted is a member no more.
 */
export function stepsToJoin(
  { agent, missingPackages }: EnrollmentSurvey,
  desired: DesiredInstallation,
): Step[] {
  const isMember = agent.clusterId === desired.clusterId && desired.presence !== 'unknown'
  const lacks = (own: string, wanted: string) => own === '' || (!isMember && own !== wanted)
  const steps: Step[] = []
  if (desired.installPackages && missingPackages.length > 0) steps.push('packages')
  if (lacks(agent.digest, desired.agent.digest)) steps.push('agent')

  if (lacks(agent.unit, desired.unit) || lacks(agent.settings, desired.settings)) {
    steps.push('service')
  }

  if (desired.reinstalled && !isMember && desired.presence === 'away') steps.push('revoke')
  if (!isMember || desired.presence !== 'online') steps.push('token')
  return steps.length === 0 && agent.isRunning ? [] : [...steps, 'start']
}

/** Writes unit and settings, and orders DRBD's shutdown after the guests. */
export async function writeService(host: RemoteHost, desired: DesiredInstallation): Promise<void> {
  await drbdShutdownOrder.apply(host)
  await writeFiles(host, [
    { path: UNIT_FILE, content: desired.unit, mode: '644' },
    { path: SETTINGS_FILE, content: desired.settings, mode: '600' },
  ])
  await host.run('systemctl daemon-reload')
}

/** Leaves the join token where only root can read it. */
export function writeToken(host: RemoteHost, token: string): Promise<void> {
  return writeFiles(host, [{ path: TOKEN_FILE, content: token, mode: '600' }])
}

/** Starts or restarts the agent, and enables it at boot. */
export async function startAgent(host: RemoteHost): Promise<void> {
  await host.run('systemctl enable -q keelson-agent && systemctl restart keelson-agent')
}

/** Streams the agent's log until `signal` is aborted. */
export async function followAgent(
  host: RemoteHost,
  tell: (line: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const onLine = (line: string) => tell(logText(line))
  // The caller is waiting for the node to come up, so an unreadable log is not fatal.
  await host
    .run('exec journalctl -q -u keelson-agent -o cat -n 0 -f', { onLine, signal })
    .catch(() => undefined)
}
