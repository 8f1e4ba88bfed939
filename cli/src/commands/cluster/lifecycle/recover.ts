/** `keelson cluster recover`: restart the control plane on one server after a loss of quorum. */

import { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { endpointOf } from '@keelson/shared/model'
import {
  API_PORT,
  installStateBackups,
  recordNode,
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
import { localFile } from './restore.ts'
import { restoreCluster } from './restore-steps.ts'

const LEADER_PROBE_MS = 10_000

export const recover: Verb = defineVerb({
  name: 'recover',
  summary: 'recover from a permanent loss of etcd quorum',
  description:
    'Restarts the control plane on one server, from its own etcd data. Prefer "cluster ' +
    'restore", which loses no change. etcd recovers by itself if its members return.',
  args: {
    url: argument(
      'SSH address of a surviving coordinator or witness; with --backup, of any server',
    ),
  },
  flags: {
    backup: text('file', 'same as cluster restore --without-archive', { complete: 'file' }),
    yes: yesFlag,
    ...newServerFlags,
  },
  examples: [
    'cluster recover ssh://10.0.0.1 --dry-run',
    'cluster recover ssh://10.0.0.1 --backup keelson.backup',
  ],
  async run({ args, flags, session }) {
    if (flags.backup !== undefined) {
      const backupFile = await localFile(session, flags.backup)
      const asItIs = { withoutArchive: true, keepTokens: false }
      session.progress.note('To keep the changes after the backup, use "keelson cluster restore".')
      return restoreCluster(session, { ...flags, ...asItIs, urls: [args.url], backupFile })
    }

    using logins = createLogins(session, flags)
    const server = await openNewServer(session, logins, args.url, flags)
    const problem = (await whyNotRecover(server)) ?? (await findOtherLeader(session, server))
    if (problem) {
      throw new KeelsonError('FAILED_PRECONDITION', `cannot recover on ${server.name}: ${problem}`)
    }

    if (!(await approve(session, describeRecovery(server), flags))) return

    const report = reporter(session)
    await installControlPlanePackages(session, server)

    const { authorityPem } = await recoverFromMember(session, server, report)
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
      'Next, see "keelson cluster differences list" for the nodes that the cluster waits for, and return to three coordinators.',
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

function describeRecovery({ address, name, state }: NewServer): string[] {
  const others = state.knownVoters.filter((one) => one !== address).join(', ')
  return [
    `Make ${name} the only coordinator and etcd member. A copy of its etcd data is kept in /var/lib.`,
    `Changes that had not reached ${name} are lost.`,
    `All other members${others && ` (${others})`} must be off, or two control planes would manage the same nodes.`,
  ]
}
