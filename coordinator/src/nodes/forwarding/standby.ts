/** Keeps a standby's forwarding stream to the leader open, and routes agent sessions. */
import { AgentServiceService, CoordinatorServiceService } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import {
  type CertificateSource,
  createChannel,
  openSession,
  type ServerOptions,
} from '@keelson/shared/grpc'
import type { LogFields, Logger } from '@keelson/shared/logging'
import { createAdmissionQueue } from '@keelson/shared/port'
import { type Clock, createSteadyClock, sleep } from '@keelson/shared/runtime'
import { type SessionRelay, type SessionRelayDeps, startSessionRelay } from './relay.ts'

export interface ForwardingDeps extends Pick<SessionRelayDeps, 'behindMs'> {
  readonly clock: Clock
  readonly log: Pick<Logger, 'info' | 'warn'>
  /** Whether standby coordinators accept agent sessions in this cluster. */
  isWanted(): boolean
  isLeading(): boolean
  /** Address of another coordinator that leads, if one is known to. */
  leader(): string | undefined
  /** What proves to the leader that this is a coordinator. */
  certificates(): Promise<CertificateSource>
}

/** Forwarding that runs. */
export interface Forwarding {
  readonly divert: NonNullable<ServerOptions['divert']>
  /** Sessions that are passed on at this moment. */
  sessionCount(): number
  stop(): Promise<void>
}

/**
 * How long after the leader's last message agents wait here for a new leader. They are then sent
 * elsewhere, before the 15 s grace period of a leader that this standby cannot reach expires.
 */
const HOLD_MS = 10_000
const KEEPALIVE = { idleMs: HOLD_MS / 2, timeoutMs: HOLD_MS / 2 }
const LOOK_PERIOD_MS = 100
const RETRY_MS = 500

/** A line to one address, from dialling it until another try is due. */
interface Attempt {
  readonly address: string
  readonly abort: AbortController
  readonly over: Promise<void>
}

/** Begins to look for a leader. */
export function startForwarding(deps: ForwardingDeps): Forwarding {
  const { isLeading, isWanted, leader, log } = deps
  const clock = createSteadyClock(deps.clock)
  const turns = createAdmissionQueue()

  /** What to do with each session that waits, once it has somewhere to go. */
  const held: (() => void)[] = []
  let attempt: Attempt | undefined
  let carrier: SessionRelay | undefined
  let pulseAt = clock.now()
  let told = ''

  const isHolding = () => !carrier && !isLeading() && clock.now() - pulseAt < HOLD_MS && isWanted()

  function tell(level: 'info' | 'warn', message: string, about: LogFields): void {
    const news = JSON.stringify(about)
    if (news !== told) log[level](about, message)

    told = news
  }

  async function forwardTo(address: string, signal: AbortSignal): Promise<void> {
    try {
      await runLine(deps, address, signal, (own) => {
        if (!carrier) tell('info', 'forwarding agent sessions to the leader', { leader: address })

        carrier = own
        pulseAt = clock.now()
      })
    } catch (error) {
      const about = { leader: address, problem: errorChain(error) }
      if (!signal.aborted) tell('warn', 'cannot forward agent sessions to the leader', about)
    }

    carrier = undefined
    await sleep(clock, RETRY_MS, signal).catch(() => undefined)
    attempt = undefined
  }

  function look(): void {
    timer = clock.after(LOOK_PERIOD_MS, look)
    const address = isWanted() ? leader() : undefined
    if (attempt && attempt.address !== address) attempt.abort.abort()

    if (!attempt && address !== undefined) {
      const abort = new AbortController()
      attempt = { address, abort, over: forwardTo(address, abort.signal) }
    }

    if (!isHolding()) {
      for (const route of held.splice(0)) void turns.next().then(route)
    }
  }

  let timer = clock.after(0, look)
  return {
    divert(head, stream, here) {
      const { certificate, path } = head
      if (path !== AgentServiceService.session.path || !certificate) return here()

      const route = (): void => {
        if (isHolding()) held.push(route)
        else if (carrier) carrier.carry(head, certificate, stream)
        else here()
      }

      route()
    },
    sessionCount: () => carrier?.sessionCount() ?? 0,
    async stop() {
      timer.cancel()
      pulseAt = Number.NEGATIVE_INFINITY
      attempt?.abort.abort()
      await attempt?.over
      for (const route of held.splice(0)) route()
    },
  }
}

/** Dials a leader; settles when the line is over. */
async function runLine(
  { behindMs, certificates }: ForwardingDeps,
  address: string,
  signal: AbortSignal,
  onPulse: (carrier: SessionRelay) => void,
): Promise<void> {
  const channel = createChannel({
    servers: [address],
    keepalive: KEEPALIVE,
    certificates: await certificates(),
  })

  try {
    const line = await openSession(channel, CoordinatorServiceService.forwardSessions, { signal })
    const carrier: SessionRelay = startSessionRelay(line, {
      behindMs,
      onPulse: () => onPulse(carrier),
    })

    await carrier.ended
  } finally {
    channel.close()
  }
}
