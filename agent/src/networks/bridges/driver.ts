/** The bridge driver: reconciles Open vSwitch bridges through OVSDB. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { ItemDriver, StepContext } from '../../reconcile/index.ts'
import { openOvsDatabase } from '../ovsdb/index.ts'
import { createCablingReader } from './cabling.ts'
import { createGracePeriod } from './grace-period.ts'
import { type NodeLinks, readAddresses } from './host-links.ts'
import { observeBridges, planBridgeItem } from './plan-bridge.ts'
import { checkStep, findManagementPort, withoutPort } from './port-check.ts'
import type { BridgeStep } from './step.ts'
import { MONITORED_COLUMNS, OVS_DATABASE, readSwitch, type SwitchBridge } from './switch.ts'
import { changeBridge, makeBridge, removeBridge, waitForLinkUpOperations } from './transactions.ts'
import { createTrialRunner, observeTrial, type TrialDeps } from './trial/index.ts'

/** What bridges are made with. */
export interface BridgeDeps {
  /** Socket of the database server. */
  readonly socket: string
  readonly readLinks: () => Promise<NodeLinks>
  readonly clusterId: () => string
  /** Absent where nothing is carried out: then nothing is put back either. */
  readonly trial?: Pick<TrialDeps, 'path' | 'servers' | 'patienceMs'>
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly rng: Rng
}

/** The bridge driver; `onNews` is called when the database says something new. */
export function createBridgeDriver(
  deps: BridgeDeps,
  onNews: () => void,
): ItemDriver<'bridge', BridgeStep> {
  const { clock, clusterId, readLinks, rng, runner, socket } = deps
  const database = openOvsDatabase({
    path: socket,
    name: OVS_DATABASE,
    columns: MONITORED_COLUMNS,
    clock,
    rng,
    onChange: onNews,
  })

  const readCabling = createCablingReader(runner, clock)
  const settle = createGracePeriod(clock)
  const trials =
    deps.trial &&
    createTrialRunner({
      ...deps.trial,
      runner,
      clock,
      rng,
      clusterId,
      bridges: bridgesNow,
      transact: database.transact,
      onBack: onNews,
    })

  function bridgesNow(): readonly SwitchBridge[] {
    const tables = database.tables()
    // Every bridge hangs on one row, which the service of Open vSwitch makes when it starts.
    if (tables?.get(OVS_DATABASE)?.size) return readSwitch(tables)

    const problem = tables
      ? 'has not been set up: ovs-vsctl init'
      : `is not responding at ${socket}`

    throw new KeelsonError('UNAVAILABLE', `Open vSwitch ${problem}`)
  }

  /** Whatever leads to the coordinator is taken in by itself, after all the rest. */
  async function change(step: BridgeStep, call: StepContext): Promise<void> {
    const links = await readLinks()
    const bridges = bridgesNow()
    const isTrial = step.type === 'Make' ? step.spec.trial : step.type === 'Change' && step.trial
    const way = isTrial && trials ? findManagementPort(step, links, bridges) : undefined
    const rest = way ? withoutPort(step, way.port) : step
    if (rest !== undefined) return changeNow(rest, links, bridges)

    const bridge = bridges.find(({ uid }) => 'uid' in step && uid === step.uid)
    if (!way || !bridge?.uid) return

    const others = way.port.links.filter((link) => link !== way.link)
    const set = [{ ...way.port, links: others }]
    checkStep({ type: 'Change', uid: bridge.uid, set, remove: [] }, links, bridges)
    await trials?.enter({ ...way, bridge }, links, call)
  }

  /** The guards of the transaction see what changes between the check and the change. */
  async function changeNow(
    step: BridgeStep,
    links: NodeLinks,
    bridges: readonly SwitchBridge[],
  ): Promise<void> {
    checkStep(step, links, bridges)
    const bridge = bridges.find(({ uid }) => 'uid' in step && uid === step.uid)
    if (step.type === 'Make') {
      await database.transact(makeBridge(step, clusterId()))
    }
    // A bridge that was removed externally in the meantime is planned again.
    else if (bridge && step.type === 'Change') {
      await database.transact(changeBridge(step, bridge, clusterId()))
    } else if (bridge && step.type === 'Remove') {
      await database.transact(removeBridge(bridge))
    }
  }

  async function enterAgain(
    { port, uid }: Extract<BridgeStep, { type: 'Enter' }>,
    call: StepContext,
  ): Promise<void> {
    const link = (await trials?.note())?.link
    const bridge = bridgesNow().find((one) => one.uid === uid)
    if (link && bridge) await trials?.enter({ bridge, port, link }, await readLinks(), call)
  }

  /** A missing link is reported last, so that the other links still come up. */
  async function switchOn(links: readonly string[], signal: AbortSignal): Promise<void> {
    const { names } = await readLinks()
    for (const link of links.filter((name) => names.includes(name))) {
      await runner.run({
        file: 'ip',
        args: ['link', 'set', 'dev', link, 'up'],
        timeoutMs: 10_000,
        signal,
      })
      await database.transact(waitForLinkUpOperations(link))
    }

    const gone = links.find((name) => !names.includes(name))
    if (gone !== undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `port ${gone} is gone: this node has no such device`,
      )
    }
  }

  return {
    mode: 'Item',
    kind: 'bridge',
    capabilities: () => (database.tables() ? ['bridge'] : []),
    async plan(item, signal) {
      await database.tried
      const cabling = await readCabling(bridgesNow(), signal)
      const note = await trials?.note()
      const trial = note && observeTrial(note, await readAddresses(runner))
      return planBridgeItem(item, settle(observeBridges(bridgesNow(), cabling, trial)))
    },
    async perform(step, call) {
      if (step.type === 'SwitchOn') return switchOn(step.links, call.signal)
      if (step.type === 'Enter') return enterAgain(step, call)
      if (step.type === 'Leave') return trials?.leave()
      return change(step, call)
    },
    async close() {
      await trials?.stop()
      await database.stop()
    },
  }
}
