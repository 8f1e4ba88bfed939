/** Entry point of the network thread, which `start.ts` starts. */
import { parentPort, workerData } from 'node:worker_threads'
import { setLogger } from '@grpc/grpc-js'
import { servePort } from './serve.ts'

const complain = (...parts: unknown[]) => parentPort?.postMessage(parts.map(String).join(' '))
setLogger({ error: complain, info: complain, debug: complain })
servePort(workerData.line, workerData.heard)
