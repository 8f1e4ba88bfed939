/** `keelson cluster recover`: restart the control plane on one server after a loss of quorum. */

import { resolve } from 'node:path'
import { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { endpointOf } from '@keelson/shared/model'
import {
  API_PORT,
  findRelease,
  installStateBackups,
  recordNode,
  recoverFromBackup,
  recoverFromMember,
  whyNotRecover,
} from '../../../servers/index.ts'
import { argument, defineVerb, type Session, text, type Verb } from '../../../verb/index.ts'
import { updateContextServers } from './context-servers.ts'
import { createLogins } from './logins.ts'
import {
  installControlPlanePackages,
  type NewServer,
  newServerFlags,
  openNewServer,
} from './new-server.ts'
import { approve, printOutcome, reporter, yesFlag } from './prompts.ts'

const LEADER_PROBE_MS = 10_000

export const recover: Verb = defineVerb({
  name: 'recover',
  summary: 'recover from a permanent loss of etcd quorum',
  description:
    'Restarts the control plane on one server, from its own etcd data or from a backup. Use it ' +
    'only if most members are lost for good: etcd recovers by itself when they return.',
  args: {
    url: argument(
      'SSH address of a surviving coordinator or witness; with --backup, of any server',
    ),
  },
  flags: {
    backup: text('file', 'restore this backup, if no member has usable data', { complete: 'file' }),
    yes: yesFlag,
    ...newServerFlags,
  },
  examples: [
    'cluster recover ssh://10.0.0.1 --dry-run',
    'cluster recover ssh://10.0.0.1 --backup keelson.backup',
  ],
  async run({ args, flags, session }) {
    const backup = flags.backup && resolve(session.terminal.directory, flags.backup)
    if (backup && !(await exists(backup))) {
      throw new KeelsonError('INVALID_ARGUMENT', `${backup} does not exist`)
    }

    using logins = createLogins(session, flags)
    const server = await openNewServer(session, logins, args.url, flags)
    const problem =
      (await whyNotRecover(server, backup !== undefined)) ??
      (await findOtherLeader(session, server))
    if (problem) {
      throw new KeelsonError('FAILED_PRECONDITION', `cannot recover on ${server.name}: ${problem}`)
    }

    if (!(await approve(session, describeRecovery(server, backup), flags))) return

    const report = reporter(session)
    await installControlPlanePackages(session, server)

    const { authorityPem } = backup
      ? await recoverFromBackup(session, server, backup, {
          release: await findRelease(session, flags.release),
          report,
        })
      : await recoverFromMember(session, server, report)

    await installStateBackups(server.host)
    await recordNode(session.terminal, server.name, server.url)

    const target = await session.target().catch(() => undefined)
    if (target?.authorityPem.trim() === authorityPem.trim()) {
      await updateContextServers(session, [endpointOf(server.address, API_PORT)])
    } else {
      session.progress.note(
        `For a CLI context, copy /var/lib/keelson/config.yaml from ${server.name}.`,
      )
    }

    if (server.state.clusterId === '') {
      session.progress.warn(
        `unless a coordinator had this address before, no agent finds it: add ${endpointOf(server.address, API_PORT)} to KEELSON_SERVER in each node's /etc/keelson/agent.env, and restart keelson-agent`,
      )
    }

    session.progress.note(
      'Next, run "keelson node confirm-off" for each node that is powered off, and return to three coordinators.',
    )
    await printOutcome(session, `coordinator/${server.name}`, 'recovered', {
      address: server.address,
    })
  },
})

/** A server that is only cut off from the others must not become a second cluster. */
async function findOtherLeader(
  session: Session,
  { address, state }: NewServer,
): Promise<string | undefined> {
  const { status } = await session
    .client()
    .then((client) => client.call(ClusterServiceService.getClusterStatus, {}, LEADER_PROBE_MS))
    .catch(() => ({ status: undefined }))
  if (!status?.leader || ![status.clusterId, ''].includes(state.clusterId)) return undefined
  if (state.isRecovering && status.leader === endpointOf(address, API_PORT)) return undefined
  return `the cluster of the current context has a leader at ${status.leader}`
}

function describeRecovery(
  { address, name, state }: NewServer,
  backup: string | undefined,
): string[] {
  const others = state.knownVoters.filter((one) => one !== address).join(', ')
  return [
    `Make ${name} the only coordinator and etcd member. A copy of its etcd data is kept in /var/lib.`,
    backup
      ? `Changes made after ${backup} are lost.`
      : `Changes that had not reached ${name} are lost.`,
    `All other members${others && ` (${others})`} must be off${backup ? ' and never start again with their data' : ''}, or two control planes would manage the same nodes.`,
  ]
}
