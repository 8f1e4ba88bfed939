/**
 * The transport interface of the coordinator session, implemented over gRPC and, for simulations,
 * in memory.
 */
import type { AgentMessage, CoordinatorMessage } from '@keelson/shared/model'

/** One connection to a coordinator. Iterating it, once, gives what the coordinator says. */
export interface SessionLink extends AsyncIterable<CoordinatorMessage> {
  /**
   * Sends in order; resolves once the buffer has space, and rejects if the connection has closed.
   */
  send(message: AgentMessage): Promise<void>
  /** Ends the link; what was not sent yet may be lost. Idempotent. */
  close(): void
}

/** Makes connections. */
export interface SessionTransport {
  /**
   * Connects to whichever coordinator serves. Raises a KeelsonError whose code decides how soon the
   * next try is made. Aborting `signal` gives the try up, and ends the link that came of it.
   */
  connect(signal: AbortSignal): Promise<SessionLink>
}
