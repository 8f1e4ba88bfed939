/** `keelson platform install`: check the nodes, confirm a plan and install Kubernetes on them. */
import { noPaint } from '../../output/index.ts'
import {
  checkPlatform,
  createReport,
  describePlatform,
  fetchDownloads,
  installPlatform,
  planPlatform,
  platformFlags,
  refuseFailures,
  requireConsent,
  resolvePins,
  waitFor,
  withAnswersFile,
  withoutWitness,
} from '../../servers/index.ts'
import { defineVerb, text, toggle, type Verb } from '../../verb/index.ts'
import { createLogins, loginFlags } from '../cluster/lifecycle/index.ts'
import { hasLayer, openNodes, readContext } from './cluster.ts'

const NEXT_STEPS = `Kubernetes is ready. Next:
  keelson tenant create shop
  keelson tenant kubeconfig shop >shop.conf
`

/** `platform install`. */
export const install: Verb = defineVerb({
  name: 'install',
  summary: 'install Kubernetes and the Kubernetes layer on all nodes over SSH',
  description:
    'Experimental. Checks all nodes, shows a plan and asks before it changes anything. Sets up containerd, a ' +
    'second etcd, kubeadm, kube-router and the CSI driver. Repeat the command to resume it, or ' +
    'to join nodes that were added since. --timeout applies to each wait.',
  flags: {
    file: text('file', 'YAML file with flags as keys', { short: 'f', complete: 'file' }),
    ...platformFlags,
    yes: toggle('apply the plan without asking'),
    ...loginFlags,
  },
  examples: [
    'platform install --domain example.org',
    'platform install --pod-subnet 172.20.0.0/16 --dry-run',
    'platform install -f platform.yaml --from /srv/downloads --yes',
  ],
  async run({ flags, session }) {
    const answers = flags.file
      ? await withAnswersFile(flags, flags.file, session.terminal, platformFlags)
      : flags
    const pins = await resolvePins(session, answers)

    using logins = createLogins(session, flags)
    const report = createReport()
    const { problems } = report
    const servers = await openNodes(session, logins, report)
    // A node that did not answer may have the recorded plan.
    refuseFailures(problems)

    const plan = planPlatform(servers, answers, report)
    checkPlatform(plan, servers, await readContext(session), report)
    const names = withoutWitness(servers).map(({ name }) => `node/${name}`)

    if (flags.dryRun) {
      await session.print({
        json: { plan, problems, downloads: pins.map(({ sha256, url }) => ({ url, sha256 })) },
        names,
        human: ({ paint }) =>
          `${describePlatform(plan, servers, problems, paint)}Dry run: nothing was changed.\n`,
      })
    }
    refuseFailures(problems)
    if (flags.dryRun) return

    for (const line of describePlatform(plan, servers, problems, noPaint).trimEnd().split('\n'))
      session.progress.note(line)
    await requireConsent(session, 'Apply this plan?', flags.yes)

    await installPlatform(session, plan, servers, await fetchDownloads(session, answers))
    await waitFor(session, 'the Kubernetes layer', () => hasLayer(session))
    await session.print({ json: { plan }, names, human: () => NEXT_STEPS })
  },
})
