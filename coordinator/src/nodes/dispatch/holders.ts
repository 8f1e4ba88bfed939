/** Asks an agent which processes and mounts are using volumes on its node. */
import { KeelsonError } from '@keelson/shared/errors'
import type { AgentRequests } from './agent-requests.ts'
import { type Session, sendToAgent } from './session.ts'

/** The agent searches the open files of every process, which is slow on a busy node. */
export const HOLDERS_TIMEOUT_MS = 20_000

/**
 * Undefined if the agent is disconnected or simulated. Throws UNAVAILABLE if a connected agent does
 * not answer, because its silence does not mean that the volumes are unused.
 */
export async function askForHolders(
  requests: AgentRequests<readonly string[]>,
  session: Session | undefined,
  volumeUids: readonly string[],
): Promise<readonly string[] | undefined> {
  if (!session?.tellsHolders || session.over) return undefined

  const isOver = (): boolean => session.over !== undefined
  const send = (id: number): void => sendToAgent(session, { type: 'holders', id, volumeUids })
  const answer = await requests.ask(send, isOver)
  if (answer || isOver()) return answer

  const { node } = session.link
  throw new KeelsonError('UNAVAILABLE', `${node} did not say whether the volume is in use`, {
    details: [`try again, or check the load and the agent on ${node}`],
  })
}
