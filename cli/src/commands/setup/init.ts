/** `keelson cluster init`: check Debian servers, confirm a plan and build a cluster from them. */
import { usageError } from '../../errors/index.ts'
import {
  AGENT_MACHINE,
  type Answers,
  agentFlag,
  askForDisks,
  askForUplink,
  checkAddresses,
  checkConnectivity,
  checkControlPlane,
  checkPoolDirectories,
  checkSuitable,
  chooseDrbd,
  clusterFlags,
  confirmPlan,
  createReport,
  findAgent,
  findRelease,
  type InitPlan,
  openServers,
  type PackedAgent,
  planInit,
  planView,
  RELEASE_DIRECTORY,
  type Report,
  refuseFailures,
  releaseFlag,
  requireLinuxWorkstation,
  type Server,
  TUNNEL_PORT,
  withAnswersFile,
} from '../../servers/index.ts'
import { defineVerb, mutationFlags, optionalArguments, text, toggle } from '../../verb/index.ts'
import { programVersion } from '../version/index.ts'
import { findPublicKeys } from './defaults.ts'
import { buildCluster, changesControlPlane, controlPlaneOf, openCluster } from './init-steps.ts'
import { printOutcome } from './verify.ts'

/** `cluster init`. */
export const init = defineVerb({
  name: 'init',
  summary: 'set up a cluster on Debian servers over SSH',
  description:
    'Checks all servers, shows a plan and asks before it changes anything. Sets up packages, ' +
    'DRBD, etcd, coordinators, agents, pools, a network with NAT, encryption in transit, VM defaults, state backups ' +
    'and your CLI context. The first three servers form the control plane. Repeat the command ' +
    'to resume it, or with more servers to grow the cluster. --timeout applies to each step.',
  args: { servers: optionalArguments('SSH addresses, such as ssh://root@10.0.0.1') },
  flags: {
    file: text('file', 'YAML file with "servers" and flags as keys', {
      short: 'f',
      complete: 'file',
    }),
    ...clusterFlags,
    agent: agentFlag,
    release: releaseFlag,
    yes: toggle('apply the plan without asking'),
    ...mutationFlags,
  },
  examples: [
    'cluster init ssh://n1 ssh://n2 ssh://n3',
    'cluster init ssh://n1 ssh://n2 --witness ssh://admin@n3 --dry-run',
    'cluster init ssh://n1 --drbd linbit --disks blank --yes',
    'cluster init ssh://n1 ssh://n2 ssh://n3 --uplink eno1 --uplink-range 192.0.2.100-192.0.2.150',
    'cluster init -f cluster.yaml --yes',
  ],
  async run({ args, flags, session }) {
    if (!flags.agent || !flags.release) requireLinuxWorkstation()

    let answers: Answers = { ...flags, servers: args.servers }
    if (flags.file) answers = await withAnswersFile(answers, flags.file, session.terminal)

    const { witness } = answers
    if (witness && answers.servers.length < 2) throw usageError('--witness needs two other servers')

    const urls = checkAddresses(witness ? [...answers.servers, witness] : answers.servers)
    answers = { ...answers, witness: witness && urls.at(-1) }

    const publicKeys = await findPublicKeys(session, answers)

    using cleanup = new DisposableStack()
    const report = createReport()
    const servers = await openServers(session, urls, { login: answers, report, cleanup })
    if (servers.length === 0) refuseFailures(report.problems)

    if (!flags.yes) {
      const storage = servers.filter(({ ssh }) => ssh !== answers.witness)
      if (!report.hasFailures()) answers = await askForDisks(session, storage, answers)

      answers = await askForUplink(session, servers, answers)
    }

    const agent = await findAgent(session, flags.agent)
    const draft = planInit(servers, answers, report)
    session.progress.show('checking the network')
    await checkPlan(draft, agent, report)

    const chosen = await chooseDrbd(session, draft.servers, answers, report, !flags.yes)
    session.progress.clear()

    // The DRBD version limits the replicas. The report already has the plan's problems.
    answers = chosen.answers

    const plan = planInit(servers, answers, createReport())
    if (publicKeys.length === 0 && !plan.previous) {
      report.warn('', 'you have no public SSH key for VMs; run ssh-keygen, or pass --ssh-key')
    }

    if (flags.dryRun) await session.print(planView(plan, report.problems))

    refuseFailures(report.problems)
    if (flags.dryRun) return

    if (plan.isComplete) {
      const { api, context } = await openCluster(session, plan, undefined, cleanup)
      return await printOutcome(api, plan, context)
    }

    await confirmPlan(session, plan, report, answers, flags.yes)

    const release = await findRelease(session, flags.release)
    const inputs = { agent, release, drbd: chosen.drbd!, answers, publicKeys }
    const { api, context } = await buildCluster(session, plan, inputs, cleanup)
    await printOutcome(api, plan, context)
  },
})

/** New coordinators must run the version of the existing ones. */
async function checkVersions({ servers }: InitPlan<Server>, report: Report): Promise<void> {
  for (const { host, name } of servers) {
    const version = (await host.run(`cat ${RELEASE_DIRECTORY}/VERSION || true`)).trim()
    if (version !== '' && version !== programVersion()) {
      report.fail(
        name,
        `runs ${version}, but this CLI is ${programVersion()}; first run keelson cluster upgrade`,
      )
    }
  }
}

async function checkPlan(
  plan: InitPlan<Server>,
  agent: PackedAgent,
  report: Report,
): Promise<void> {
  for (const server of plan.servers) {
    checkSuitable(server, server.plan, { agent, machine: AGENT_MACHINE }, report)
  }

  if (changesControlPlane(plan)) {
    for (const check of await checkControlPlane(controlPlaneOf(plan))) report.add(check)
  }

  if (plan.previous && changesControlPlane(plan)) await checkVersions(plan, report)

  await checkPoolDirectories(plan.servers, report)

  // A finished cluster may have changed its setting since.
  const isEncrypted = plan.previous
    ? plan.servers.some(({ survey }) => survey.listening.includes(TUNNEL_PORT))
    : plan.cluster.transitEncryption === 'on'

  await checkConnectivity(plan.servers, isEncrypted, report)
}
