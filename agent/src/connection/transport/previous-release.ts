/**
 * Announces what every agent can do to coordinators of 0.5.0, which refuse the matching work
 * otherwise. Later coordinators check none of this, so delete this file when `PREVIOUS_RELEASE`
 * is raised.
 */
import type { AgentMessage } from '@keelson/shared/model'

const CAPABILITIES = [
  'ca-rotation',
  'image-sandbox',
  'machine-disk-copy',
  'machine-imported-hardware',
  'machine-pause',
  'machine-sparse-copy',
  'machine-tuning',
  'routed-networks',
]

/** Completes a Hello, and leaves other messages as they are. */
export function forPreviousRelease(message: AgentMessage): AgentMessage {
  if (message.type !== 'hello') return message

  const capabilities = [...message.hello.capabilities, ...CAPABILITIES]
  return { ...message, hello: { ...message.hello, capabilities, takesDeltas: true } }
}
