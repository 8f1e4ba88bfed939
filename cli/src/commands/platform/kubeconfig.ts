/** `keelson platform kubeconfig show`: print the Kubernetes administrator's kubeconfig. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  createReport,
  isControlNode,
  type PlatformServer,
  problemLines,
  readAdminKubeconfig,
  recordedPlatform,
} from '../../servers/index.ts'
import {
  defineGroup,
  defineVerb,
  type Session,
  type Verb,
  type VerbGroup,
} from '../../verb/index.ts'
import { createLogins, type Logins, loginFlags } from '../cluster/lifecycle/index.ts'
import { openNodes } from './cluster.ts'

const { hostKey, identityFile, ssh } = loginFlags

const show: Verb = defineVerb({
  name: 'show',
  summary: "print the Kubernetes administrator's kubeconfig",
  description: 'Reads it from a control plane node over SSH. It has all rights for up to a year.',
  flags: { ssh, identityFile, hostKey },
  examples: ['platform kubeconfig show'],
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

/** `platform kubeconfig show`. */
export const kubeconfig: VerbGroup = defineGroup('kubeconfig', show.summary, [show])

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
