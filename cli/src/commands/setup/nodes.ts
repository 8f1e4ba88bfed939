/** Takes a planned server from bare Debian to an online node with its pool. */
import {
  CreateStoragePoolRequest,
  NodeServiceService,
  StoragePoolServiceService,
  UpdateNodeRequest,
} from '@keelson/shared/api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import {
  AGENT_MACHINE,
  type DrbdChoice,
  deliverAgent,
  EMULATION_LABEL,
  findExistingPools,
  installSoftware,
  type PackedAgent,
  type Planned,
  readUnit,
  renderSettings,
  type Server,
  type ServerAnswers,
  stepsToJoin,
  wipesDisks,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { findNode } from '../node/agent-health.ts'
import { poolKindValue } from '../pool/kind.ts'
import { waitForPool } from '../pool/wait.ts'
import { untilResolved } from './api-session.ts'
import { untilEncrypting } from './encryption.ts'
import { presenceOf, runEnrollment } from './enrollment.ts'

/** The name of the pools, storage class, network and router that a setup creates. */
export const DEFAULT_NAME = 'default'

/** What is installed on every server. */
export interface NodeSoftware {
  readonly agent: PackedAgent
  readonly drbd: DrbdChoice
}

/** How a server joins. */
export interface JoinOptions {
  readonly agent: PackedAgent
  readonly clusterId: string
  readonly answers: ServerAnswers
  readonly reinstalled?: boolean
}

/** Installs the packages, and uploads the agent meanwhile. Needs no coordinator. */
export async function prepareServer(
  session: Session,
  server: Planned<Server>,
  { agent, drbd }: NodeSoftware,
): Promise<void> {
  const { clusterId, digest } = server.survey.agent
  const needsAgent = digest === '' || (clusterId === '' && digest !== agent.digest)
  await Promise.all([
    installSoftware(session, server, drbd),
    needsAgent && deliverAgent(session, server.host, agent),
  ])
}

/** Enrolls a prepared server, creates its pool and waits until it can run VMs. */
export async function joinServer(
  session: Session,
  server: Planned<Server>,
  options: JoinOptions,
): Promise<void> {
  const { name, plan } = server
  const client = await session.client()
  await enroll(session, server, options)
  await untilEncrypting(session, name)

  if (plan.role === 'witness') {
    await client.call(
      NodeServiceService.updateNode,
      UpdateNodeRequest.fromPartial({ name, witness: true }),
    )

    return
  }

  // An agent sets its labels only at its first join, and a repeated run can add --emulation.
  if (Object.keys(plan.labels).length > 0) {
    await client.call(
      NodeServiceService.updateNode,
      UpdateNodeRequest.fromPartial({ name, setLabels: plan.labels }),
    )
  }

  if (plan.adoptsPools) {
    await adoptPools(session, server)
  } else if (plan.disks.length > 0 || plan.poolDirectory !== '') {
    await createPool(session, server, wipesDisks(server, options.answers))
  }

  await untilResolved(session, async () => {
    const { meta, status } = (await findNode(client, name)) ?? {}
    const accepted = meta?.labels[EMULATION_LABEL] === 'true' ? ['kvm', 'qemu'] : ['kvm']
    if (!accepted.includes(status?.hypervisor?.accelerator ?? '')) {
      return status?.hypervisor?.problem || 'libvirt is not ready'
    }

    const missing = ['bridge', 'network'].filter((one) => !status?.capabilities.includes(one))
    return missing.length > 0 ? 'Open vSwitch and OVN are not ready' : ''
  })
}

async function enroll(
  session: Session,
  { host, name, plan, survey }: Planned<Server>,
  { agent, clusterId, reinstalled = false }: JoinOptions,
): Promise<void> {
  const { labels, replicationAddress } = plan
  const installation = {
    clusterId,
    agent,
    reinstalled,
    machine: AGENT_MACHINE,
    presence: presenceOf(await findNode(await session.client(), name)),
    unit: await readUnit(),
    settings: renderSettings({
      servers: await session.servers(),
      node: name,
      labels,
      replicationAddress,
    }),
    installPackages: false,
  }

  const steps = stepsToJoin(survey, installation).filter((step) => step !== 'agent')
  session.progress.note('starting the agent')

  // The agent's log belongs in the status line here.
  const progress = { ...session.progress, note: session.progress.show }
  await runEnrollment({ ...session, progress }, host, { node: name, steps, survey }, installation)
}

async function adoptPools(
  session: Session,
  { host, name: node, plan }: Planned<Server>,
): Promise<void> {
  const pools = await findExistingPools(host, plan.poolDirectory)
  if (pools.length === 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${node} has no pool to adopt`, {
      details: ['connect its disks or mount its --pool-directory, and repeat the command'],
    })
  }

  const client = await session.client()
  for (const { kind, name, path, uid } of pools) {
    session.progress.note(`adopting the pool ${name}`)

    const spec = { node, kind: poolKindValue(kind), path }
    const request = CreateStoragePoolRequest.fromPartial({ name, spec, adoptUid: uid })
    const { storagePool } = await client.call(StoragePoolServiceService.createStoragePool, request)
    await waitForPool(session, storagePool!, 'ready')
  }
}

async function createPool(
  session: Session,
  { name: node, plan }: Planned,
  wipe: boolean,
): Promise<void> {
  const client = await session.client()
  const { createStoragePool, getStoragePool } = StoragePoolServiceService
  const kind = poolKindValue(plan.poolDirectory ? 'FILE_THIN' : 'LVM_THIN')
  const spec = { node, kind, disks: [...plan.disks], path: plan.poolDirectory, wipe }
  const request = CreateStoragePoolRequest.fromPartial({ name: DEFAULT_NAME, spec })
  session.progress.note('creating the pool')

  const existing = await ifFound(client.call(getStoragePool, { name: DEFAULT_NAME, node }))
  // The coordinator knows a disk only after the node's first hardware report.
  if (!existing) {
    await untilResolved(session, async () => {
      const { diskPlans } = await client.call(createStoragePool, { ...request, dryRun: true })
      return diskPlans
        .flatMap(({ disk, problem }) => (problem ? `${disk}: ${problem}` : []))
        .join('; ')
    })
  }

  const { storagePool } = existing ?? (await client.call(createStoragePool, request))
  await waitForPool(session, storagePool!, 'ready')
}
