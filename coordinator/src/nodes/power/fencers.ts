/**
 * Tracks the connected `keelson-fencer` processes, sends them BMC commands and awaits the results.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { BmcCommand, BmcResult, FencerBmc, FencerHello } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'

/** The transport to one fencer. */
export interface FencerStream {
  /** Returns false if the fencer has stopped reading. */
  offer(command: BmcCommand): boolean
  close(error: KeelsonError): void
}

/** Receives the events of a fencer's transport. */
export interface FencerSession {
  receive(result: BmcResult): void
  ended(): void
}

/** On or Off, or else Unknown with an error. */
export type BmcOutcome = Omit<BmcResult, 'id'>

/** A connected fencer. */
export interface Fencer {
  readonly name: string
  readonly bmcs: ReadonlyMap<string, FencerBmc>
  /** By node, the error of the last power change. A successful read does not clear it. */
  readonly switchErrors: Map<string, string>
  /** Never rejects. */
  run(command: Omit<BmcCommand, 'id'>): Promise<BmcOutcome>
}

/** All connected fencers. */
export interface Fencers {
  accept(hello: FencerHello, stream: FencerStream): FencerSession
  all(): readonly Fencer[]
  /** Those that are configured for a node. */
  of(node: string): readonly Fencer[]
  stop(error: KeelsonError): void
}

interface Connection extends Fencer, FencerSession {
  disconnect(error: KeelsonError): void
}

/** Time for a fencer to report that a command has timed out. */
const REPORT_MS = 5_000
const MAX_ERROR_LENGTH = 400

/** Calls `onChange` after a fencer has connected or disconnected. */
export function createFencers(clock: Clock, onChange: () => void): Fencers {
  const connections = new Set<Connection>()
  let stopped: KeelsonError | undefined
  return {
    accept(hello, stream) {
      if (stopped) throw stopped

      const connection: Connection = connect(clock, hello, stream, () => {
        connections.delete(connection)
        onChange()
      })

      connections.add(connection)
      onChange()
      return connection
    },
    all: () => [...connections],
    of: (node) => [...connections].filter(({ bmcs }) => bmcs.has(node)),
    stop(error) {
      stopped = error
      for (const { disconnect } of connections) disconnect(error)
    },
  }
}

function connect(
  clock: Clock,
  { bmcs, name }: FencerHello,
  stream: FencerStream,
  onEnd: () => void,
): Connection {
  const pending = new Map<number, (outcome: BmcOutcome) => void>()
  const lost: BmcOutcome = { state: 'Unknown', error: `lost the connection to fencer ${name}` }
  let lastId = 0
  let isOpen = true

  function ended(): void {
    if (!isOpen) return

    isOpen = false
    for (const resolve of pending.values()) resolve(lost)
    onEnd()
  }

  function disconnect(error: KeelsonError): void {
    stream.close(error)
    ended()
  }

  return {
    name,
    bmcs: new Map(bmcs.map((bmc) => [bmc.node, bmc])),
    switchErrors: new Map(),
    ended,
    disconnect,
    receive({ error, id, state }) {
      const problem = `fencer ${name}: ${error.slice(0, MAX_ERROR_LENGTH) || 'no power state'}`
      const isRead = error === '' && state !== 'Unknown'
      pending.get(id)?.(isRead ? { state, error } : { state: 'Unknown', error: problem })
    },
    async run(command) {
      if (!isOpen) return lost

      const id = ++lastId
      const { promise, resolve } = Promise.withResolvers<BmcOutcome>()
      pending.set(id, resolve)

      // Closing the stream makes a stalled fencer drop the command when it resumes.
      const giveUp = (): void =>
        disconnect(new KeelsonError('DEADLINE_EXCEEDED', 'the fencer did not respond in time'))

      const timer = clock.after(command.timeoutMs + REPORT_MS, giveUp)
      if (!stream.offer({ ...command, id })) giveUp()

      const outcome = await promise
      timer.cancel()
      pending.delete(id)
      return outcome
    },
  }
}
