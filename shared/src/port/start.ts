/**
 * Starts the listening port on this thread or on a network thread, which costs about 30 MiB and 0.1
 * s. The code is the same.
 */
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { Logger } from '../logging/index.ts'
import { servePort } from './serve.ts'
import { createThreadHeartbeat, type ThreadHeartbeat } from './thread-heartbeat.ts'

/** A port that waits to be opened. It ends with its line. */
export interface StartedPort {
  readonly line: MessagePort
  /** Of one that has a thread of its own. */
  readonly pulse?: ThreadHeartbeat
}

/** A port on this thread. */
export function startPortHere(): StartedPort {
  const { port1, port2 } = new MessageChannel()
  servePort(port2)
  return { line: port1 }
}

/** A port on its own thread. An uncaught error there ends the process. */
export function startPortThread(log: Pick<Logger, 'debug'>): StartedPort {
  const { port1, port2 } = new MessageChannel()
  const pulse = createThreadHeartbeat()
  const worker = new Worker(new URL('./port-thread.ts', import.meta.url), {
    workerData: { line: port2, heard: pulse.heard },
    transferList: [port2],
  })

  worker.on('message', (transport: string) => log.debug({ transport }, 'grpc'))
  worker.unref()
  return { line: port1, pulse }
}
