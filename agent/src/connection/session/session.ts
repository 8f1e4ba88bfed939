/**
 * Runs the agent's session with the coordinator: connects, sends Hello and reports, receives
 * desired state, and reconnects after any failure. Only the I/O is here: `state-machine.ts`
 * decides, and `outbox.ts` builds the messages.
 */
import { type Code, errorChain, KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import {
  type CoordinatorMessage,
  type DesiredState,
  type Hello,
  sameData,
  type Welcome,
  withDelta,
} from '@keelson/shared/model'
import { type Clock, createSteadyClock, type Rng, type Timer } from '@keelson/shared/runtime'
import type { SessionContent } from './content.ts'
import { createOutbox, type Outbox } from './outbox.ts'
import {
  answerForeignData,
  answerGuestPassword,
  answerPoolKey,
  sendHolders,
  sendScreenshot,
} from './requests.ts'
import {
  type ConnectionLimits,
  type ConnectionState,
  createConnectionStateMachine,
} from './state-machine.ts'
import type { SessionLink, SessionTransport } from './transport.ts'

export interface SessionOptions {
  readonly transport: SessionTransport
  readonly content: SessionContent
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>
  readonly limits?: ConnectionLimits
}

/** What a session has been doing, for `debug` output and tests. */
export interface SessionStatus {
  readonly state: ConnectionState
  /** Since when the state is what it is. */
  readonly since: number
  readonly sessions: number
  readonly failures: number
  readonly lastError: string | undefined
  readonly refusedDocuments: number
  /** Why the connected coordinator gives no orders, if it has said so. */
  readonly hold: string | undefined
}

/** A session that is kept up. */
export interface Session {
  /** Something to report may have changed; calls that come close together cost one report. */
  poke(): void
  /** Tries again at once if it is waiting to. */
  hurry(): void
  status(): SessionStatus
  /** Settles when the session ends permanently, with an error if that was not requested. */
  readonly ended: Promise<KeelsonError | undefined>
  stop(): void
}

/** How long changes are gathered before they are reported. */
const GATHER_MS = 20

const UNCONFIRMED = "the coordinator has not confirmed that its state has this node's last order"

/** A link that has been welcomed. */
interface Current {
  readonly link: SessionLink
  readonly outbox: Outbox
  readonly hold: string | undefined
  /** Whether the coordinator's history contains all that this node has been told. */
  readonly mayObey: boolean
  sending: boolean
}

/** Starts a session; it tries to connect at once. */
export function startSession(options: SessionOptions): Session {
  const { clock, content, log, transport } = options
  // A clock that is set back, as after a power cut, must not delay reconnection.
  const steady = createSteadyClock(clock)
  const machine = createConnectionStateMachine(options.rng, options.limits)
  const { promise: ended, resolve: end } = Promise.withResolvers<KeelsonError | undefined>()
  let attempt: AbortController | undefined
  let current: Current | undefined
  let timer: Timer | undefined
  let gathering: Timer | undefined
  let since = clock.now()
  let sessions = 0
  let refusedDocuments = 0
  let lastError: string | undefined
  let lastCode: Code | undefined
  let announced: object | undefined

  /** Runs the state machine's actions, and schedules the next run. */
  function drive(): void {
    timer?.cancel()
    timer = undefined

    const action = machine.run(steady.now())
    if (action === 'Connect') void connect()

    if (action === 'Disconnect') {
      attempt?.abort(new KeelsonError('DEADLINE_EXCEEDED', 'the coordinator sent no welcome'))
    }

    // Only a hello says what can be made here, and a session has one.
    if (action === 'Heartbeat' && !sameData(announced, changingPartOf(content.hello()))) {
      attempt?.abort(new KeelsonError('CANCELLED', "the node's capabilities have changed"))
    } else if (action === 'Heartbeat') {
      current?.outbox.beat()
      void flush()
    }

    const wakeAt = machine.wakeAt()
    if (wakeAt !== undefined) timer = steady.after(wakeAt - steady.now(), drive)
  }

  async function connect(): Promise<void> {
    const abort = new AbortController()
    attempt = abort

    let link: SessionLink | undefined
    let failure: KeelsonError
    try {
      link = await transport.connect(abort.signal)
      abort.signal.addEventListener('abort', () => link?.close(), { once: true })
      abort.signal.throwIfAborted()
      await carry(link)
      abort.signal.throwIfAborted()
      failure = new KeelsonError('UNAVAILABLE', 'the coordinator ended the session')
    } catch (error) {
      const cause = abort.signal.aborted ? abort.signal.reason : error
      failure = KeelsonError.from(cause, 'UNAVAILABLE', 'the session broke')
    }

    link?.close()
    content.consoles?.closeAll()
    current = undefined
    if (attempt !== abort) return

    attempt = undefined
    over(failure)
  }

  /** Runs a link until it ends. */
  async function carry(link: SessionLink): Promise<void> {
    const abilities = {
      ...(content.stored && { summarizesLedger: true }),
      ...(content.holdersOf && { tellsHolders: true }),
      ...(content.consoles && { opensConsoles: true, capturesScreens: true }),
      ...(content.consoles?.hasDisplays && { opensDisplays: true }),
      ...(content.consoles?.hasSsh && { opensSsh: true }),
      ...(content.consoles?.setPassword && { setsGuestPasswords: true }),
    }

    const hello = { ...content.hello(), ...abilities }
    announced = changingPartOf(hello)
    await link.send({ type: 'hello', hello })

    // The last desired state received, whether stored or rejected: the base of the next delta.
    let held: DesiredState | undefined
    for await (const message of link) {
      if (current === undefined) {
        const welcome = welcomeOf(message)
        const { confirmsHistory = hello.ledgerPosition === undefined, hold } = welcome
        const mayObey = confirmsHistory && hold === undefined
        if (!mayObey) log.error({ reason: hold ?? UNCONFIRMED }, 'this node keeps its last orders')

        current = { link, outbox: createOutbox(content, welcome), hold, mayObey, sending: false }
        void flush()
      } else if (message.type === 'desired') {
        held = message.desired
        await take(held)
      } else if (message.type === 'delta') {
        held = withDelta(held, message.delta)
        await take(held)
      } else if (message.type === 'holders') {
        void sendHolders(options, link, message.id, message.volumeUids)
      } else if (message.type === 'console') {
        content.consoles?.take(message, (output) => link.send({ type: 'console', ...output }))
      } else if (message.type === 'screen') {
        void sendScreenshot(options, link, message.id, message.machineUid)
      } else if (message.type === 'poolKey') {
        void answerPoolKey(options, link, message)
      } else if (message.type === 'foreignData') {
        void answerForeignData(options, link, message)
      } else if (message.type === 'guestPassword') {
        void answerGuestPassword(options, link, message)
      } else {
        throw new KeelsonError('INTERNAL', 'the coordinator welcomed this agent twice')
      }
    }
  }

  function welcomeOf(message: CoordinatorMessage): Welcome {
    const welcome = checkWelcome(message, content.hello().clusterId)
    machine.welcomed(steady.now(), welcome.heartbeatIntervalMs)
    since = clock.now()
    sessions++
    lastError = undefined
    lastCode = undefined
    log.info({ clusterId: welcome.clusterId }, 'session is up')
    drive()
    return welcome
  }

  /**
   * A rejected desired state keeps the session open, so administrators see the node and the reason.
   */
  async function take(desired: DesiredState): Promise<void> {
    try {
      if (!current?.mayObey) {
        throw new KeelsonError('FAILED_PRECONDITION', `desired state refused: ${UNCONFIRMED}`)
      }

      await content.store(desired)
    } catch (error) {
      if (!(error instanceof KeelsonError) || error.code !== 'FAILED_PRECONDITION') throw error

      refusedDocuments++
      lastError = errorChain(error)
      log.error({ err: error, generation: desired.generation }, 'desired document refused')
    }

    // A desired state is usually applied at once, so one report covers its receipt and result.
    gather()
  }

  function gather(): void {
    if (current === undefined || gathering !== undefined) return

    gathering = clock.after(GATHER_MS, () => void flush())
  }

  /** Says what there is to say; one at a time, and again if more came up meanwhile. */
  async function flush(): Promise<void> {
    gathering?.cancel()
    gathering = undefined

    const mine = current
    if (mine === undefined || mine.sending) return

    mine.sending = true

    try {
      while (current === mine) {
        const messages = mine.outbox.take(clock.now())
        if (messages.length === 0) break

        for (const message of messages) await mine.link.send(message)
      }
    } catch (error) {
      // The connection has closed, and its reader gets the reason.
      log.debug({ err: error }, 'report not sent')
    } finally {
      mine.sending = false
    }
  }

  function over(failure: KeelsonError): void {
    if (machine.state() === 'Closed') return

    machine.failed(steady.now(), failure.code)
    since = clock.now()
    lastError = errorChain(failure)

    if (machine.state() === 'Closed') {
      const message = 'another agent is connected as this node'
      end(new KeelsonError('ABORTED', message, { cause: failure }))
      return
    }

    const method = LOUD.has(failure.code) ? 'error' : 'warn'

    // A coordinator that is away for an hour is one line, not a thousand.
    log[failure.code === lastCode ? 'debug' : method]({ err: failure }, 'no session')
    lastCode = failure.code
    drive()
  }

  machine.start(steady.now())
  drive()
  return {
    poke: gather,
    hurry() {
      machine.hurry(steady.now())
      drive()
    },
    status: () => ({
      state: machine.state(),
      since,
      sessions,
      failures: machine.failures(),
      lastError,
      refusedDocuments,
      hold: current?.hold,
    }),
    ended,
    stop() {
      machine.stop()
      timer?.cancel()
      gathering?.cancel()
      current = undefined
      attempt?.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      end(undefined)
    },
  }
}

/** The first message must be a welcome from the cluster whose data this node holds, if any. */
function checkWelcome(message: CoordinatorMessage, clusterId: string): Welcome {
  if (message.type !== 'welcome') {
    throw new KeelsonError(
      'INTERNAL',
      'protocol error: the coordinator sent a message before Welcome',
    )
  }

  const { welcome } = message
  if (clusterId !== '' && clusterId !== welcome.clusterId) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `this node holds data of cluster ${clusterId}, but the coordinator belongs to ${welcome.clusterId}`,
    )
  }

  return welcome
}

/** Codes that need a person. */
const LOUD: ReadonlySet<Code> = new Set<Code>(['PERMISSION_DENIED', 'UNAUTHENTICATED', 'ABORTED'])

function changingPartOf({ hypervisor, itemKinds, systemDiskProblem }: Hello): object {
  return { hypervisor, itemKinds, systemDiskProblem }
}
