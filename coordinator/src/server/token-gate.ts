/**
 * Trusts no token after a start until the keepers have connected. The store and the data directory
 * may have been rolled back together, and only a keeper can then show that a token was deleted.
 * The first one that is ahead invalidates all tokens. See docs/explanation/cluster-history.md.
 */
import type { EventEmitter } from 'node:events'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import { chooseKeepers } from '../nodes/archive/index.ts'

/** Opens once in the life of a process, because a rollback of its files restarts it. */
export interface TokenGate {
  /** Raises UNAVAILABLE while a token of this term's state may have been deleted. */
  check(term: Term): void
  /** Spares a call that refusal: calls back once a leader accepts tokens, unless it is gone. */
  hold(call: Pick<EventEmitter, 'once'>, proceed: () => void): void
  stop(): void
}

/** What the gate follows. */
export interface TokenGateOptions {
  readonly clock: Clock
  /** How long the record of a leader that is gone can remain in the store. */
  readonly leaseMs: number
  /** Undefined on a standby. */
  term(): Term | undefined
  /** The other coordinator that leads, if there is one. */
  leader(): string | undefined
}

/** Twice the longest pause between an agent's attempts to connect. */
const PATIENCE_MS = 10_000
const STEP_MS = 50

/** Starts closed. Time is counted in steps, so a stall or a new date does not open it. */
export function startTokenGate({ clock, leader, leaseMs, term }: TokenGateOptions): TokenGate {
  const held = new Set<() => void>()
  let isOpen = false
  let runningMs = 0
  let followingMs = 0
  let leadingMs = 0
  let timer = clock.after(STEP_MS, step)

  function step(): void {
    const leading = term()
    runningMs += STEP_MS
    if (leading) leadingMs += STEP_MS
    else if (leader() !== undefined) followingMs += STEP_MS

    // Keepers have had their time with any leader, so an ordinary takeover waits for nothing.
    isOpen ||= leadingMs + Math.max(0, followingMs - leaseMs) >= PATIENCE_MS
    if (!isClosed(leading)) release()
    if (!isOpen) timer = clock.after(STEP_MS, step)
  }

  function isClosed(leading: Term | undefined): boolean {
    if (isOpen || !leading) return false

    isOpen = awaitedKeepers(leading).length === 0
    return !isOpen
  }

  function release(): void {
    for (const proceed of held) proceed()
    held.clear()
  }

  return {
    check(served) {
      // A standby hears no node. Without a leader, its last known state is all that there is.
      const mustWait = served.isRecalled ? !isOpen && runningMs < PATIENCE_MS : isClosed(served)
      const nodes = mustWait ? awaitedKeepers(served) : []
      if (nodes.length === 0) return

      const problem = 'the coordinator has just started, and accepts no token yet'
      throw new KeelsonError('UNAVAILABLE', problem, {
        details: [
          'it waits for its nodes, which would show whether its server was rolled back',
          `that takes up to ${PATIENCE_MS / 1_000} s, also if they are down; then try again`,
        ],
      })
    },
    hold(call, proceed) {
      if (isOpen || !isClosed(term())) return proceed()

      held.add(proceed)
      call.once('gone', () => held.delete(proceed))
    },
    stop() {
      timer.cancel()
      release()
    },
  }
}

/**
 * A majority would not do, because keepers may have been rolled back with the coordinators on their
 * servers. Those that were offline already are spared if they are few, as they are probably dead.
 */
function awaitedKeepers({ clock, dispatcher, pipeline: { state } }: Term): readonly string[] {
  const keepers = chooseKeepers(state.nodes.values(), clock.now())
  const unheard = keepers.filter((node) => !dispatcher.presence(node)?.connected)
  if (unheard.length >= keepers.length / 2) return unheard
  return unheard.filter((node) => state.nodes.get(node)!.status.phase === 'Online')
}
