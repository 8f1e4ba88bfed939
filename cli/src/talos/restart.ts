/** Reboots one Talos node without breaking the quorum of Kubernetes' etcd. */
import { hostOf } from '@keelson/shared/model'
import { MachineServiceService } from '@keelson/shared/talos-api'
import type { TalosCluster } from './cluster.ts'
import type { TalosConnection } from './connection.ts'
import {
  isEtcdStarting,
  readEtcdHealth,
  readMachine,
  readTalosBootId,
  type TalosMachine,
} from './machine.ts'

/** A change that takes effect with a reboot. */
export interface TalosChange {
  /** Whether Talos applies its stricter rule for upgrades to Kubernetes' etcd. */
  readonly isUpgrade?: boolean
  /** Makes the change and starts the reboot. */
  start(talos: TalosConnection): Promise<unknown>
  /** Throws if the node has returned without the change. */
  verify?(machine: TalosMachine, talos: TalosConnection): Promise<void>
}

/** Only reboots. */
export const PLAIN_REBOOT: TalosChange = {
  start: (talos) => talos.call(MachineServiceService.reboot, {}),
}

/** The steps of one node's reboot. Each may be repeated. */
export interface TalosRestart {
  /** Why the node with this boot ID must not reboot now; empty if it may. */
  check(bootId: string): Promise<string>
  /** Reboots the node if it still has this boot ID, or returns why that is unsafe. */
  restart(bootId: string, whyNot?: () => Promise<readonly string[]>): Promise<readonly string[]>
  /** What the node lacks after its reboot; empty once it has recovered. */
  pending(): Promise<string>
}

const LEAVING_STAGES = ['rebooting', 'upgrading']

/** Creates the steps for the node at `address`. */
export function createTalosRestart(
  cluster: TalosCluster,
  address: string,
  change: TalosChange = PLAIN_REBOOT,
): TalosRestart {
  let before: (TalosMachine & { readonly bootId: string }) | undefined
  return {
    check: (bootId) =>
      cluster.on(address, async (talos) => {
        const machine = await readMachine(talos)
        if ((await readTalosBootId(talos)) !== bootId) {
          return `the Talos API at ${address} belongs to a different server`
        }

        return whyUnsafe(cluster, talos, machine, change)
      }),

    restart: (bootId, whyNot = async () => []) =>
      cluster.on(address, async (talos) => {
        const machine = await readMachine(talos)
        // The response to an earlier request may have been lost.
        if (LEAVING_STAGES.includes(machine.stage) || (await readTalosBootId(talos)) !== bootId) {
          return []
        }

        const problem = await whyUnsafe(cluster, talos, machine, change)
        const reasons = problem ? [problem] : await whyNot()
        if (reasons.length > 0) return reasons

        before = { ...machine, bootId }
        await change.start(talos)
        return []
      }),

    pending: () =>
      cluster.on(address, async (talos) => {
        if ((await readTalosBootId(talos)) === before?.bootId) return 'it has not shut down yet'

        const machine = await readMachine(talos)
        if (machine.stage !== 'running') return `Talos is ${machine.stage}`
        if (before) await change.verify?.(machine, talos)

        if (before?.isEtcdHealthy && !machine.isEtcdHealthy) {
          return "Kubernetes' etcd is not healthy"
        }

        // Without a CNI plugin, a node is never ready.
        return before?.isReady && !machine.isReady ? 'Talos is not ready' : ''
      }),
  }
}

/** Talos does not check etcd before a reboot, and would refuse an upgrade only after our drain. */
async function whyUnsafe(
  cluster: TalosCluster,
  talos: TalosConnection,
  machine: TalosMachine,
  { isUpgrade }: TalosChange,
): Promise<string> {
  if (machine.stage !== 'running') return `Talos is ${machine.stage}`
  if (await isEtcdStarting(talos)) return "Kubernetes' etcd is still starting"

  // Read again: its first health check may have ended since `machine` was read.
  const isHealthy = await readEtcdHealth(talos)
  if (isUpgrade && isHealthy === false) return "Kubernetes' etcd is not healthy"
  if (!isHealthy) return ''

  const { messages } = await talos.call(MachineServiceService.etcdMemberList, {})
  const members = messages[0]?.members ?? []
  if (isUpgrade && members.length === 2) {
    return 'Talos does not upgrade a control plane of two nodes; add a third'
  }

  const voters = members.filter(({ isLearner }) => !isLearner)
  const down: string[] = []
  for (const { hostname, peerUrls } of voters) {
    const address = hostOf(new URL(peerUrls[0]!).host)
    if (!(await cluster.on(address, readEtcdHealth).catch(() => false))) down.push(hostname)
  }

  if (isUpgrade && down.length > 0) {
    return `Talos upgrades only with all etcd members healthy; bring ${down.join(', ')} back first`
  }

  // With one or two members, no reboot keeps the quorum, and waiting would not help.
  if (down.length === 0 || (voters.length - down.length - 1) * 2 > voters.length) return ''
  return `Kubernetes' etcd would lose quorum; bring ${down.join(', ')} back first`
}
