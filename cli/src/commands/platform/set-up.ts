/** The course of `platform install` and `platform upgrade`, which `node add` also takes. */
import { resolve } from 'node:path'
import { NodeServiceService, SettingServiceService } from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { isPlatformReady, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import { noPaint } from '../../output/index.ts'
import {
  checkPlatform,
  checkPlatformPorts,
  checkRestore,
  checkVersions,
  createReport,
  describePlatform,
  fetchDownloads,
  installPlatform,
  intermediateReleases,
  isControlNode,
  KUBERNETES,
  orRetry,
  type PlatformAnswers,
  type PlatformNode,
  type PlatformPlan,
  planPlatform,
  readArtifact,
  refuseFailures,
  requireConsent,
  resolvePins,
  upgradeNodes,
  waitFor,
  withoutWitness,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { createLogins } from '../cluster/lifecycle/index.ts'
import { applyPlatformBundle } from './bundle.ts'
import { hasLayer, openNodes, readContext } from './cluster.ts'
import { checkSources } from './sources.ts'

type LoginValues = Parameters<typeof createLogins>[1]

interface SetUpOptions extends PlatformAnswers, LoginValues {
  readonly yes: boolean
  readonly isUpgrade?: boolean
}

/** Checks all nodes, confirms a plan, carries it out and prints `outcome`. */
export async function setUpPlatform(
  session: Session,
  options: SetUpOptions,
  outcome: string,
): Promise<void> {
  const { dryRun, isUpgrade = false } = options
  const locate = (path: string | undefined) => path && resolve(session.terminal.directory, path)
  const answers = { ...options, from: locate(options.from), checksums: locate(options.checksums) }
  const backup = options.restore ? await readArtifact(locate(options.restore)!) : undefined

  using logins = createLogins(session, options)
  const report = createReport()
  const { problems } = report
  const servers = await openNodes(session, logins, report)

  // A node that did not answer may have the recorded plan.
  refuseFailures(problems)

  const plan: PlatformPlan = {
    restoredFrom: backup?.digest,
    ...planPlatform(servers, answers, report),
    version: KUBERNETES.version,
  }

  const intermediates = intermediateReleases(servers)
  const pins = await resolvePins(session, plan.sources, intermediates)
  checkVersions(servers, isUpgrade, report)
  checkPlatform(plan, servers, await readContext(session), report)
  await checkRestore(backup, servers, report)
  await checkPlatformPorts(plan, servers, report)

  const names = withoutWitness(servers).map(({ name }) => `node/${name}`)

  if (dryRun) {
    await session.print({
      json: {
        plan,
        problems,
        downloads: pins.map(({ name, sha256, url }) => ({ name, url, sha256 })),
      },
      names,
      human: ({ paint }) =>
        `${describePlatform(plan, servers, problems, paint)}Dry run: nothing was changed.\n`,
    })
  }

  refuseFailures(problems)

  // A dry run has printed the list by now, so it also serves to collect the files for --from.
  const downloads = await fetchDownloads(session, plan.sources, intermediates)
  const { skipBundle = false } = options
  await checkSources(session, plan, servers, { downloads, isUpgrade, skipBundle }, report)
  session.progress.clear()

  refuseFailures(problems, 'the nodes cannot get some charts or images; nothing was changed')
  if (dryRun) return

  session.progress.plan(describePlatform(plan, servers, problems, noPaint))
  await requireConsent(session, 'Apply this plan?', options.yes)

  if (isUpgrade) await upgradeNodes(session, plan, servers, downloads)

  // Tenants are kept from the rest of the nodes' subnet.
  const values = { 'network.load-balancer-range': plan.addresses }
  await (await session.client()).call(SettingServiceService.updateSettings, {
    values,
    dryRun: false,
  })

  await installPlatform(session, plan, servers, {
    downloads,
    backup,
    async applyBundle(server) {
      if (skipBundle) return

      session.progress.note('applying the bundle')
      await applyPlatformBundle(withoutResult(session), server, plan)
    },
  })

  await waitFor(session, 'the Kubernetes layer', () => orRetry(hasLayer(session)))
  for (const node of withoutWitness(servers)) await registerNode(session, plan, node)
  await session.print({ json: { plan }, names, human: () => outcome })
}

/** Joins new nodes to the installed Kubernetes. The operator has confirmed their setup. */
export async function joinPlatform(session: Session, login: LoginValues): Promise<void> {
  try {
    await setUpPlatform(withoutResult(session), { ...login, yes: true, skipBundle: true }, '')
  } catch (error) {
    session.terminal.signal.throwIfAborted()
    const { code, details, message } = KeelsonError.from(error)
    throw new KeelsonError(code, 'the nodes were added, but have not joined Kubernetes', {
      details: [message, ...details, 'to continue, run keelson platform install'],
    })
  }
}

/** A command prints one result. */
function withoutResult(session: Session): Session {
  return { ...session, print: async () => undefined }
}

/** From now on, the cluster status and the checks before a reboot cover the node's Kubernetes. */
async function registerNode(
  session: Session,
  plan: PlatformPlan,
  node: PlatformNode,
): Promise<void> {
  const client = await session.client()
  const { getNode, updateNode } = NodeServiceService
  const { name } = node
  const setLabels = {
    [PLATFORM_ROLE_LABEL]: isControlNode(plan, node) ? 'control-plane' : 'worker',
  }

  await client.call(updateNode, requestFor(updateNode, { name, setLabels }))

  await waitFor(session, `Kubernetes on ${name}`, async () => {
    const { meta, status } = (await orRetry(client.call(getNode, { name }))).node!
    return isPlatformReady(meta!.labels, status!.bootId)
  })
}
