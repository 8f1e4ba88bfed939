/** `keelson cluster shutdown` and `cluster start`: a planned power-off of all servers. */
import {
  ClusterServiceService,
  type Node,
  NodePhase,
  VirtualMachinePhase,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { plural } from '@keelson/shared/model'
import {
  checkNextKernel,
  inParallel,
  naming,
  orRetry,
  readBootId,
  readStatus,
  restartHost,
  stopPods,
  untilStatus,
  waitFor,
} from '../../../servers/index.ts'
import {
  defineVerb,
  mutationFlags,
  negatable,
  type Session,
  texts,
  toggle,
  type Verb,
  waitFlags,
} from '../../../verb/index.ts'
import { discover, requireLogin } from './discovery.ts'
import { createLogins, type Logins, loginFlags } from './logins.ts'
import { approve, printOutcome, reporter, yesFlag } from './prompts.ts'
import { backUpBefore } from './safety-backup.ts'

interface RunningServer {
  readonly name: string
  readonly host: RemoteHost
  readonly bootId: string
  readonly isControlPlane: boolean
}

/** `cluster shutdown`. */
export const shutdown: Verb = defineVerb({
  name: 'shutdown',
  summary: 'stop all VMs and power off all servers',
  description:
    'Suspends fencing and replica rebuilds, shuts the guests down, detaches their volumes, backs ' +
    'up the cluster state and powers the servers off over SSH, the control plane last. VMs stay ' +
    'off until "cluster start".',
  flags: {
    powerOff: negatable('leave the servers running, and do not log in to them'),
    force: toggle('proceed although KubeVirt VMs run or other clients have volumes attached'),
    yes: yesFlag,
    ...loginFlags,
  },
  examples: [
    'cluster shutdown --dry-run',
    'cluster shutdown --yes',
    'cluster shutdown --no-power-off',
  ],
  async run({ flags, session }) {
    using logins = createLogins(session, flags)
    const client = await session.client()
    const { force, powerOff: stopsPods } = flags
    const { vmCount } = await client.call(ClusterServiceService.shutDownCluster, {
      force,
      stopsPods,
      dryRun: true,
    })

    const servers = flags.powerOff ? await logInToAll(session, logins) : []

    // Only a warning, because a shutdown may be urgent.
    await inParallel(servers, async ({ host, name }) => {
      const problem = await naming(name, checkNextKernel(host))
      if (problem) session.progress.warn(`${name}: ${problem}`)
    })

    const names = servers.map(({ name }) => name)
    const plan = [
      `Shut down ${plural(vmCount, 'VM')}.`,
      ...(flags.powerOff ? [`Power off ${names.join(', ')}.`] : []),
    ]
    if (!(await approve(session, plan, flags))) return

    await client.call(ClusterServiceService.shutDownCluster, { force, stopsPods, dryRun: false })

    const { clusterId } = await untilStatus(session, 'the VMs to stop', (status) => {
      if (!status.shutdown) throw new KeelsonError('ABORTED', 'the cluster was started again')

      const [next] = status.shutdown.pending
      if (next) session.progress.note(`waiting: ${next}`)
      return next === undefined
    })

    const backup = await backUpBefore(session, 'shutdown')

    // Pods must flush their data while all replicas are up. They start again with their nodes.
    await inParallel(servers, (server) =>
      stopPods(server).catch((error) => {
        if (!force) throw error

        session.progress.warn(`pods end with their node: ${errorChain(error)}`)
      }),
    )

    for (const isLast of [false, true]) {
      await inParallel(
        servers.filter(({ isControlPlane }) => isControlPlane === isLast),
        ({ bootId, host, name }) => {
          reporter(session)(name, 'powering off')
          return naming(name, restartHost(host, bootId, 'poweroff'))
        },
      )
    }

    session.progress.note('To resume, power the servers on and run: keelson cluster start')
    await printOutcome(session, `cluster/${clusterId}`, 'shut down', { backup, poweredOff: names })
  },
})

/** Verifies each server's identity before anything is stopped. */
async function logInToAll(session: Session, logins: Logins): Promise<RunningServer[]> {
  const { listed, nodes, status } = await discover(session, logins)
  const servers: RunningServer[] = []
  const skip = (name: string, why: string): void =>
    session.progress.warn(`${name} is not powered off: ${why}`)

  for (const one of listed) {
    if (!one.server && !status.coordinators.some(({ address }) => address === one.apiAddress)) {
      skip(one.name, errorChain(one.loginError))
      continue
    }

    const { host, name } = requireLogin(one)
    servers.push({ name, host, bootId: await readBootId(host), isControlPlane: true })
  }

  for (const node of nodes) {
    const name = nameOf(node)
    const { bootId = '' } = node.status ?? {}
    if (servers.some((one) => one.bootId === bootId)) continue

    if (!isOnline(node)) {
      skip(name, 'it is offline')
      continue
    }

    const host = await logins.connectNode(node)
    servers.push({ name, host, bootId, isControlPlane: false })
  }

  return servers
}

/** `cluster start`. */
export const start: Verb = defineVerb({
  name: 'start',
  summary: 'resume a cluster after "cluster shutdown"',
  description:
    'Power the servers on first, in any order. Waits for a leader and all nodes, then starts the ' +
    'VMs and resumes fencing and replica rebuilds. An unplanned outage needs no command.',
  flags: {
    without: texts('node', 'do not wait for this node; may be repeated', { complete: 'node' }),
    ...waitFlags,
    ...mutationFlags,
  },
  examples: ['cluster start', 'cluster start --without n3'],
  async run({ flags, session }) {
    const { dryRun } = flags
    const { clusterId, shutdown } = await (dryRun
      ? readStatus(session)
      : untilStatus(session, 'a leader'))

    const subject = `cluster/${clusterId}`
    if (!shutdown) return printOutcome(session, subject, 'is not shut down')

    const client = await session.client()
    const request = { withoutNodes: [...flags.without], dryRun }
    const { vms } = await waitFor(session, 'the nodes', () =>
      orRetry(client.call(ClusterServiceService.startCluster, request)).catch(
        (error: KeelsonError) => {
          if (dryRun || !isCode(error, 'FAILED_PRECONDITION')) throw error

          session.progress.note(`waiting: ${error.message}`)
          throw new KeelsonError('UNKNOWN', 'not yet', {
            details: [error.message, ...error.details],
          })
        },
      ),
    )
    if (dryRun) {
      return printOutcome(session, subject, `would start ${plural(vms.length, 'VM')}`, { vms })
    }

    for (const node of flags.without) {
      session.progress.note(
        `If ${node} is off, let its VMs fail over: keelson node confirm-off ${node}`,
      )
    }

    if (flags.wait) {
      for (const name of vms) await untilStarted(session, name)
    }

    await printOutcome(session, subject, 'started', { vms })
  },
})

async function untilStarted(session: Session, name: string): Promise<void> {
  const client = await session.client()
  await waitFor(session, `vm/${name}`, async () => {
    const { virtualMachine } = await orRetry(
      client.call(VirtualMachineServiceService.getVirtualMachine, { name }),
    )

    const { engine, phase } = virtualMachine?.status ?? {}
    if (engine?.message) session.progress.note(`vm/${name}: ${engine.message}`)

    if (phase === VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_FAILED) {
      throw new KeelsonError('ABORTED', `the cluster has started, but vm/${name} has failed`)
    }

    const isStarting =
      phase === VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_STARTING ||
      phase === VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_STOPPING

    return engine !== undefined && !isStarting
  })
}

function nameOf({ meta }: Node): string {
  return meta?.name ?? ''
}

function isOnline({ status }: Node): boolean {
  return status?.phase === NodePhase.NODE_PHASE_ONLINE
}
