/** `keelson talos init`: turn Talos nodes in maintenance mode into a Keelson cluster. */
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findTool } from '@keelson/shared/exec'
import { usageError } from '../../../errors/index.ts'
import {
  createReport,
  type Report,
  refuseFailures,
  requireConsent,
} from '../../../servers/index.ts'
import {
  defineVerb,
  mutationFlags,
  restArguments,
  type Session,
  toggle,
} from '../../../verb/index.ts'
import { warnOfOldDrbd } from '../features.ts'
import { applyConfig, bootstrapCluster } from './bootstrap.ts'
import { connectCli, createPools, installBundle } from './install-keelson.ts'
import { initFlags, parseNodes } from './options.ts'
import { describeInitPlan, type InitPlan, planInit } from './plan.ts'
import { checkArtifacts, pushArtifacts } from './registry.ts'
import { describeFailure, openWorkspace, type Workspace } from './workspace.ts'

const PROGRAMS = ['helm', 'kubectl', 'skopeo', 'talosctl']

/** `talos init`. */
export const init = defineVerb({
  name: 'init',
  summary: 'set up Talos, Kubernetes, a bundle and Keelson on nodes in maintenance mode',
  description:
    'Experimental: it has not run on complete Talos nodes. Checks all nodes, shows a plan and ' +
    'asks before it changes anything. The first three nodes become the control plane, or the ' +
    'first of fewer. Repeat the command to resume it, or with more addresses to add workers. ' +
    'It needs helm, kubectl, skopeo and talosctl. --timeout applies to each wait.',
  args: { nodes: restArguments('IP addresses of the nodes') },
  flags: { ...initFlags, yes: toggle('apply the plan without asking'), ...mutationFlags },
  examples: [
    'talos init 10.0.0.5 10.0.0.6 10.0.0.7 --registry registry.example/keelson --domain example.org --system-disk /dev/sda --dry-run',
  ],
  async run({ args, flags, session }) {
    refuseOtherCluster(session)
    const addresses = parseNodes(args.nodes, flags)
    const workspace = await openWorkspace(session, flags.name ?? 'talos')

    const report = createReport()
    const plan = await planInit(session, workspace, addresses, flags, report)
    await checkPlan(session, workspace, plan, report)

    const result = { json: { plan }, names: addresses.map(({ host }) => host) }
    const description = describeInitPlan(plan, workspace).join('\n')
    if (flags.dryRun) {
      const text = `${description}\nDry run: nothing was changed.\n`
      return session.print({ ...result, human: () => text })
    }

    session.progress.plan(description)
    await requireConsent(session, 'Apply this plan?', flags.yes)

    // First, so that a wrong registry or a missing login erases no disk.
    await pushArtifacts(session, workspace, plan)

    const kubectl = await bootstrapCluster(session, workspace, plan)
    await installBundle(session, kubectl, plan, flags)
    await connectCli(session, kubectl, workspace)
    await createPools(session, workspace, plan)

    await session.print({ ...result, human: () => nextSteps(workspace) })
  },
})

/** These would override the new context, and the pools would be created in another cluster. */
function refuseOtherCluster({ contextFlags, terminal: { env } }: Session): void {
  const { ca, context, server, token } = contextFlags
  const given = [ca, context, server, token, env.KEELSON_CA, env.KEELSON_SERVER, env.KEELSON_TOKEN]
  if (!given.some((value) => value?.length)) return

  throw usageError(
    'talos init creates its own context',
    'omit --ca, --context, --server and --token, and unset their KEELSON_ variables',
  )
}

/** FAILED_PRECONDITION with every problem. */
async function checkPlan(
  session: Session,
  workspace: Workspace,
  plan: InitPlan,
  report: Report,
): Promise<void> {
  checkArtifacts(plan, report)

  for (const program of PROGRAMS) {
    if (!(await findTool(program))) report.fail('', `${program} is not installed on this computer`)
  }

  refuseFailures(report.problems)

  const unconfigured = plan.nodes.filter(({ installation }) => installation)
  if (unconfigured.length === 0) return

  // No node gets the cluster's real secrets before the operator has confirmed the plan.
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'keelson-talos-'))
  const secrets = join(scratch.path, 'secrets.yaml')
  await workspace.run('talosctl', 'gen', 'secrets', `--output-file=${secrets}`)

  for (const node of unconfigured) {
    warnOfOldDrbd(session, plan.bundle.role, node.installation!.installer.version)
    await applyConfig(workspace, plan, node, { dryRun: true, secrets }).catch((error: unknown) =>
      report.fail(node.host, describeFailure(error)),
    )
  }

  refuseFailures(report.problems)
}

function nextSteps({ directory, path }: Workspace): string {
  return `The cluster is ready. Back up ${directory}, which has its secrets. Next:
  export TALOSCONFIG=${path('talosconfig')} KUBECONFIG=${path('kubeconfig')}
  keelson cluster status
`
}
