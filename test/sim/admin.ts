/** The administrator of a simulated cluster. Its calls complete only while the clock runs. */
import type { Term } from '@keelson/coordinator/api'
import {
  type Admission,
  type Command,
  type CommandFields,
  createVirtualMachineCommand,
  createVolumeCommand,
  decide,
} from '@keelson/coordinator/kinds'
import { positionOf, type StateView } from '@keelson/coordinator/state'
import { KeelsonError } from '@keelson/shared/errors'
import { storageNameOf } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { untilPeersHeard } from '../../coordinator/src/api/nodes/unheard-peers.ts'
import { trackConsent } from './consent.ts'
import { type DiskOptions, specOf } from './machines.ts'
import type { Mounts } from './mounts.ts'
import type { World } from './world.ts'

/** The refusal; undefined if the command was accepted. */
export type Answer = Promise<KeelsonError | undefined>

/** Where a new volume goes. */
export interface VolumeLayout {
  readonly replicas: number
  /** Default: the scheduler chooses. */
  readonly nodes?: readonly string[]
  readonly tenant?: string
  /** Default: none. */
  readonly storageClass?: string
  /** Default: 1 GiB, which syncs in one second. */
  readonly sizeBytes?: number
}

/** Each call is repeated until a coordinator answers. */
export interface Admin {
  /** `AttachVolume` also starts an application that writes on that node whenever it can. */
  send<T extends Command['type']>(type: T, fields: CommandFields<T>): Answer
  /** For commands that need an admission function. */
  sendCommand(build: (admission: Admission) => Command): Answer
  createVolume(name: string, layout: VolumeLayout): Answer
  /** Creates a running VM with the volume "NAME-root", which may be restricted to `nodes`. */
  createVm(name: string, replicas: number, nodes?: readonly string[], disks?: DiskOptions): Answer
  /** Resolves when the next command is accepted. */
  nextCommand(): Promise<Command>
  /**
   * Sends the commands again that a recovered state lacks because no node could archive them, and
   * returns them. Other commands wait for these.
   */
  repeatCommandsAfter(sequence: number): readonly AcceptedCommand[]
}

/** A command whose response has arrived. */
export interface AcceptedCommand {
  readonly type: Command['type']
  readonly time: number
  /** Of its transaction. */
  readonly sequence: number
  readonly build: (admission: Admission) => Command
}

/** The actor of all commands. */
export const ACTOR = 'user/sim'
/** The size of new volumes, and the memory of new VMs. */
export const GIB = 2 ** 30
const RETRY_MS = 500

/** Creates the administrator, whose commands are the only source of consent to data loss. */
export function createAdmin(world: World, mounts: Mounts): Admin {
  const recordConsent = trackConsent(world)
  let next = Promise.withResolvers<Command>()
  let accepted: AcceptedCommand[] = []
  const repeating: AcceptedCommand[] = []

  function updateMounts(state: StateView, command: Command): void {
    if (command.type !== 'AttachVolume' && command.type !== 'MigrateVolume') return

    const device = storageNameOf(state.volumes.get(command.volume)!)

    // An offline migration requires that nothing has the device open.
    if (command.type === 'MigrateVolume') mounts.remove(device)
    else if (state.nodeIndex.vmsOf(command.volume).size === 0) mounts.add(command.node, device)
  }

  function currentTerm(): Term {
    const term = world.coordinator()?.()
    if (!term) throw new KeelsonError('UNAVAILABLE', 'no coordinator runs')
    return term
  }

  async function submit(build: (admission: Admission) => Command): Promise<void> {
    let command = build(currentTerm().admission)

    // As the API does.
    if (command.type === 'LoseNode' || (command.type === 'DeletePool' && command.lost)) {
      await untilPeersHeard(currentTerm, command.node)
      command = build(currentTerm().admission)
    }

    const term = currentTerm()
    const { state } = term.pipeline

    // A command can take effect although its response is lost, so it counts from its decision.
    const decision = decide(state, command)
    if (!command.dryRun) {
      const { stamp: _, type, ...fields } = command
      world.note(`ADMIN ${type} ${JSON.stringify(fields).slice(0, 120)}`)
      recordConsent(state, command, decision)
      updateMounts(state, command)
      next.resolve(command)
      next = Promise.withResolvers()
    }

    const committed = term.pipeline.submit(command)
    const sequence = positionOf(state)?.sequence ?? 0
    await committed

    // As for a call of the API. Scenarios aim faults at the time before the nodes' orders.
    void term.archive?.settled()

    const hasChanged = !command.dryRun && decision.writes.length > 0
    if (hasChanged) accepted.push({ type: command.type, time: world.clock.now(), sequence, build })
  }

  async function sendCommand(build: (admission: Admission) => Command): Answer {
    for (;;) {
      try {
        if (repeating[0] && repeating[0].build !== build) {
          throw new KeelsonError('UNAVAILABLE', 'earlier commands are being repeated')
        }

        await submit(build)
        return undefined
      } catch (error) {
        if (!(error instanceof KeelsonError) || error.code === 'INTERNAL') throw error
        if (error.code !== 'UNAVAILABLE') return error
      }

      await sleep(world.clock, RETRY_MS)
    }
  }

  async function repeat(): Promise<void> {
    for (; repeating[0]; repeating.shift()) await sendCommand(repeating[0].build)
  }

  return {
    sendCommand,
    repeatCommandsAfter(sequence) {
      const lost = accepted.filter((command) => command.sequence > sequence)
      accepted = accepted.filter((command) => command.sequence <= sequence)

      const isIdle = repeating.length === 0
      // A node that was off then may be running now.
      repeating.push(...lost.filter(({ type }) => type !== 'ConfirmNodeOff'))
      if (isIdle) void repeat()
      return lost
    },
    nextCommand: () => next.promise,
    send: (type, fields) => sendCommand((admission) => admission.plain(type, ACTOR, fields)),
    createVolume(name, { nodes = [], replicas, sizeBytes = GIB, storageClass = '', tenant = '' }) {
      const named = { name, labels: {}, dryRun: false, tenant }
      const spec = {
        sizeBytes,
        replicas,
        nodes,
        storageClass,
        pool: '',
        sourceSnapshot: '',
      }

      return sendCommand((admission) => createVolumeCommand(admission, ACTOR, named, spec))
    },
    createVm(name, replicas, nodes, disks) {
      const named = { name, labels: {}, dryRun: false }
      const spec = specOf(GIB, replicas, nodes, disks)
      return sendCommand((admission) => createVirtualMachineCommand(admission, ACTOR, named, spec))
    },
  }
}
