/** `keelson platform kubeconfig`: print the Kubernetes administrator's kubeconfig. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  createReport,
  isControlNode,
  type PlatformServer,
  problemLines,
  readAdminKubeconfig,
  recordedPlatform,
} from '../../servers/index.ts'
import { defineVerb, type Session, type Verb } from '../../verb/index.ts'
import { createLogins, type Logins, loginFlags } from '../cluster/lifecycle/index.ts'
import { openNodes } from './cluster.ts'

const { hostKey, identityFile, ssh } = loginFlags

/** `platform kubeconfig`. */
export const kubeconfig: Verb = defineVerb({
  name: 'kubeconfig',
  summary: "print the Kubernetes administrator's kubeconfig",
  description: 'Reads it from a control plane node over SSH. It has all rights for up to a year.',
  flags: { ssh, identityFile, hostKey },
  examples: ['platform kubeconfig'],
  async run({ flags, session }) {
    // Reading needs no lock.
    using logins = createLogins(session, { ...flags, dryRun: true })
    const server = await openControlNode(session, logins)

    const text = await readAdminKubeconfig(server)
    await session.print({
      json: { kubeconfig: text },
      names: [`node/${server.name}`],
      human: () => text,
    })
  },
})

/** Any control plane node that answers. Raises FAILED_PRECONDITION without one. */
export async function openControlNode(session: Session, logins: Logins): Promise<PlatformServer> {
  const report = createReport()
  const servers = await openNodes(session, logins, report)
  const plan = recordedPlatform(servers)
  const server = plan && servers.find((one) => one.survey.hasJoined && isControlNode(plan, one))
  if (server) return server

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    'no reachable node runs the Kubernetes control plane',
    {
      details: [
        ...problemLines(report.problems, 'fails'),
        'to install it, run keelson platform install',
      ],
    },
  )
}
