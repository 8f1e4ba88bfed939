/** Installs the agent on a server, and joins it to the cluster. */
import { ClusterServiceService, type Node, NodePhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import {
  aptInstall,
  type DesiredInstallation,
  deliverAgent,
  type EnrollmentSurvey,
  followAgent,
  type Presence,
  type Step,
  startAgent,
  TOKEN_FILE,
  writeService,
  writeToken,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { findNode, untilHealthy } from '../node/agent-health.ts'

/** Allows for uploading 50 MB and starting the agent on a slow node. */
const PATIENCE_MS = 600_000
const TOKEN_SECONDS = 3_600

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
  desired: DesiredInstallation,
): Promise<Node> {
  const { progress, terminal } = session
  const client = await session.client()
  const timeoutMs = session.givenTimeoutMs ?? PATIENCE_MS
  const done = new AbortController()
  const actions: Readonly<Record<Step, () => Promise<void>>> = {
    packages: () => aptInstall(host, survey.missingPackages, progress.show),
    agent: () => deliverAgent(session, host, desired.agent),
    service: () => writeService(host, desired),
    async revoke() {
      // The earlier steps take minutes, in which the real owner of the name may have returned.
      if (presenceOf(await findNode(client, node)) === 'online') {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `node/${node} has come online, so it is not replaced`,
        )
      }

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
