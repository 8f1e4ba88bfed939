/** The faults from which each seed draws its own. */
import { createJoinTokenCommand, enrollNodeCommand } from '@keelson/coordinator/kinds'
import { isLinked } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { ACTOR } from '../admin.ts'
import { TOKEN_HASH } from '../host.ts'
import { all, type Repair } from '../injector.ts'
import { loseStore } from '../recovery.ts'
import type { World } from '../world.ts'
import { pause, pick, type Run } from './run.ts'

/** Begins a fault, and returns its repair unless it is permanent. */
type Fault = (run: Run, node: string) => Repair | undefined | Promise<Repair | undefined>

/** By then, a silent node is Offline and the reports of its peers have arrived. */
const OFFLINE_MS = 12_000
const SAMPLE_MS = 100

/** All faults by name. */
export const FAULTS = {
  powerOff: ({ faults }, node) => faults.powerOff(node),
  killAgent: ({ faults }, node) => faults.killAgent(node),
  isolate: ({ faults }, node) => faults.isolate(node),
  cutControl: ({ faults }, node) => faults.cutControl(node),
  cutControlOneWay: ({ faults, world }, node) =>
    faults.cutControlOneWay(node, pick(world.rng, ['mute', 'deaf'])),
  delayReports: ({ faults, world }, node) => faults.delayReports(node, world.rng.next() * 6_000),
  cutReplication: ({ faults }, node) => faults.cutReplication(node),
  cutLink: (run, node) => run.faults.cutLink(node, otherNode(run, node)),
  cutLinkOneWay: (run, node) => run.faults.cutLinkOneWay(node, otherNode(run, node)),
  slowPool: ({ faults, world }, node) => faults.slowPool(node, world.rng.next() * 15_000),
  failDisk: ({ faults }, node) => faults.failDisk(node),
  fillPool: ({ faults }, node) => faults.fillPool(node),
  stopCoordinator: ({ faults }) => faults.stopCoordinator(),
  slowStore: ({ faults, world }) => faults.slowStore(world.rng.next() * 6_000),
  failStore: ({ faults }) => faults.failStore(),
  confirmOff,
  mistakeForDead,
  reinstall,
  destroy,
  shutDown,
  loseAndRecover,
  rollBackAndRecover,
} satisfies Record<string, Fault>

function otherNode({ world }: Run, node: string): string {
  const others = world.hosts.filter(({ name }) => name !== node)
  return pick(world.rng, others).name
}

async function confirmOff(run: Run, node: string): Promise<Repair> {
  const powerOn = run.faults.powerOff(node)
  await pause(run, 2 * OFFLINE_MS)
  await run.admin.send('ConfirmNodeOff', { node, why: 'no light is on' })
  return powerOn
}

/**
 * The administrator takes a silent node for a dead one. While a peer reports a connection to it,
 * the coordinator must refuse that. Otherwise it cannot see through a false `confirm-off`, but
 * `node delete --lost` claims nothing about the node's power, and must still be safe.
 */
async function mistakeForDead(run: Run, node: string): Promise<Repair> {
  const { admin, faults, world } = run
  const repair = pick(world.rng, [faults.killAgent, faults.killAgent, faults.isolate])(node)

  let witnesses = witnessesOf(run, node)
  for (let elapsedMs = 0; elapsedMs < OFFLINE_MS; elapsedMs += SAMPLE_MS) {
    await sleep(world.clock, SAMPLE_MS)
    if (witnesses.length === 0) continue

    witnesses = witnessesOf(run, node).filter((one) => witnesses.includes(one))
  }

  if (witnesses.length === 0) {
    await deleteLivingNode(run, node)
    return repair
  }

  const refusal = await (world.rng.next() < 0.5
    ? admin.send('LoseNode', { node, acceptDataLoss: false })
    : admin.send('ConfirmNodeOff', { node, why: 'it does not answer' }))
  if (!refusal) world.report(`living node: ${node} was accepted as dead while it replicates`)
  return repair
}

/** If the deletion is accepted, the node runs on for a while. A run loses at most one node. */
async function deleteLivingNode(run: Run, node: string): Promise<void> {
  if (run.destroyedNode !== undefined) return

  run.destroyedNode = node

  if (await run.admin.send('LoseNode', { node, acceptDataLoss: false })) {
    run.destroyedNode = undefined
    return
  }

  await sleep(run.world.clock, OFFLINE_MS)
  run.faults.destroy(node)
}

/** The replicas, as "node/volume", that are connected to `node` and can report that promptly. */
function witnessesOf({ world }: Run, node: string): string[] {
  const { hosts, network, storeDelayMs } = world
  if (storeDelayMs > SAMPLE_MS || world.servedDisk !== world.disk) return []

  const reporting = hosts.filter(
    ({ isConnected, name, poolDelayMs }) =>
      isConnected() &&
      poolDelayMs < SAMPLE_MS &&
      !network.mute.has(name) &&
      !network.reportDelays.has(name),
  )

  return reporting.flatMap(({ name, replicated }) =>
    replicated
      .list()
      .filter(({ peers }) => peers.some((peer) => peer.node === node && isLinked(peer)))
      .map((resource) => `${name}/${resource.name}`),
  )
}

/** As `node add --reinstalled`. */
async function reinstall(run: Run, node: string): Promise<Repair> {
  const { admin, faults, host, newName } = run
  const powerOn = faults.powerOff(node)
  if (!mayLoseArchive(run)) return powerOn

  host(node).eraseSystem()

  const id = newName('token')
  const scope = { validForMs: 3_600_000, uses: 0, node }
  const proof = { joinTokenId: id, joinSecretSha256: TOKEN_HASH, machineKeySha256: id }
  await admin.send('RevokeNodeCertificate', { node })
  await admin.sendCommand((admission) =>
    createJoinTokenCommand(admission, ACTOR, { id, secretHash: TOKEN_HASH }, scope),
  )
  await admin.sendCommand((admission) =>
    enrollNodeCommand(admission, { node, labels: {}, ...proof }),
  )

  return powerOn
}

/** The administrator deletes a node that is only partitioned, and whose guests may still run. */
async function giveUpIsolated({ admin, faults, world }: Run, node: string): Promise<void> {
  faults.isolate(node)
  await sleep(world.clock, OFFLINE_MS)

  const refusal = await admin.send('LoseNode', { node, acceptDataLoss: false })
  if (!refusal) await sleep(world.clock, OFFLINE_MS)
}

async function destroy(run: Run, node: string): Promise<undefined> {
  if (run.destroyedNode !== undefined) return

  run.destroyedNode = node
  if (run.world.rng.next() < 0.5) await giveUpIsolated(run, node)

  run.faults.destroy(node)

  await pause(run, 60_000)
  if (run.world.rng.next() < 0.5) await run.admin.send('LoseNode', { node, acceptDataLoss: false })
}

/** A planned shutdown, whose power cut may come too early. One node returns late. */
async function shutDown(run: Run, late: string): Promise<Repair> {
  const { admin, faults, world } = run
  await admin.send('ShutDownCluster', { force: true })
  await pause(run, 20_000)

  const powerOnLate = faults.powerOff(late)
  const powerOn = all([
    faults.stopCoordinator(),
    ...world.hosts.map(({ name }) => faults.powerOff(name)),
  ])

  await pause(run, 5_000)
  powerOn()

  await pause(run, OFFLINE_MS)
  await endShutdown(run)
  return powerOnLate
}

/** Runs `cluster start`, without the nodes that are missing. */
export async function endShutdown({ admin, world }: Run): Promise<void> {
  await admin.sendCommand((admission) => {
    const connectedNodes = world.hosts.filter((host) => host.isConnected()).map(({ name }) => name)
    const nodes = world.state()!.nodes.sortedIds()
    const withoutNodes = nodes.filter((node) => !connectedNodes.includes(node))
    return admission.plain('StartCluster', ACTOR, { connectedNodes, withoutNodes })
  })
}

/** Loses the store at this very step. Other faults go on until the recovery, and after it. */
async function loseAndRecover(run: Run): Promise<undefined> {
  if (!mayLoseStore(run)) return

  const lost = loseStore(run)
  await pause(run, 30_000)
  await lost.recover()
}

/** Takes a snapshot of the store at this very step. A coordinator later runs on that. */
async function rollBackAndRecover(run: Run): Promise<undefined> {
  const snapshot = run.world.disk.clone()
  await pause(run, 60_000)
  if (!mayLoseStore(run)) return

  const lost = loseStore(run)
  lost.rollBack(snapshot)
  await pause(run, 60_000)
  await lost.recover()
}

function mayLoseStore({ world }: Run): boolean {
  return world.servedDisk === world.disk && countLostArchives(world) <= world.hosts.length / 2
}

/** Losing the store together with most archives is a restore without a log. */
function mayLoseArchive({ world }: Run): boolean {
  return world.servedDisk === world.disk || countLostArchives(world) === 0
}

function countLostArchives({ destroyedNodes, hosts }: World): number {
  return destroyedNodes.length + hosts.filter(({ archive }) => !archive.read()).length
}
