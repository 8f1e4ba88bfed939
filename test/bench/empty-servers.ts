/** Starts servers that answer empty calls, and measures their cost per call. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { connect as connectSocket } from 'node:net'
import { join } from 'node:path'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { connect, start, temporaryDirectory, until } from '../programs/index.ts'
import { EMPTY } from './empty-call.ts'
import { type Rate, RUN_MS, rate } from './measure.ts'

/** Scripts of servers, below the root of a tree. */
export const BARE = 'test/bench/empty-server.ts'
export const OURS = 'test/bench/own-empty-server.ts'
/** A multiple of every number of callers. */
const BATCH = 256

export interface EmptyServer {
  rate(concurrency: number): Promise<Rate>
  /** For each call, of a small batch: on a busy machine only turns as short as that are fair. */
  cpuMicroseconds(concurrency: number): Promise<number>
  /** Processor time of its first thread so far, in seconds. */
  threadSeconds(): Promise<number>
  call(): Promise<unknown>
}

/** Runs `measure` with a server for each script, given by its whole path. */
export async function withServers(
  scripts: readonly string[],
  measure: (servers: readonly EmptyServer[]) => Promise<void>,
): Promise<void> {
  await using temporary = await temporaryDirectory()
  const { authority, files } = await credentials(temporary.path)
  const firstPort = await freePort(scripts.length)
  const running = scripts.map((script, index) => {
    const port = firstPort + index
    const program = start(process.execPath, [script, ...files, String(port)])
    const client = connect(`localhost:${port}`, authority)
    return { call: () => client.call(EMPTY, Buffer.alloc(0)), client, port, program }
  })

  try {
    // A client that calls too early waits longer and longer before it tries again.
    for (const { port } of running) await until('the empty server', () => isOpen(port))
    await measure(
      running.map(({ call, program }) => ({
        call,
        threadSeconds: program.threadSeconds,
        rate: (concurrency) => rate(concurrency, RUN_MS, call),
        async cpuMicroseconds(concurrency) {
          const before = await cpuMicrosecondsOf(program.pid)

          const worker = async () => {
            for (let done = 0; done < BATCH / concurrency; done++) await call()
          }

          await Promise.all(Array.from({ length: concurrency }, worker))
          return ((await cpuMicrosecondsOf(program.pid)) - before) / BATCH
        },
      })),
    )
  } finally {
    for (const { client, program } of running) {
      client.close()
      await program.stop()
    }
  }
}

function isOpen(port: number): Promise<true | undefined> {
  return new Promise((resolve) => {
    const socket = connectSocket(port, '127.0.0.1', () => {
      socket.destroy()
      resolve(true)
    })

    socket.on('error', () => resolve(undefined))
  })
}

/** What the scripts are started with, and whom their clients believe. */
async function credentials(directory: string) {
  const options = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(
    await createAuthority({ ...options, name: 'bench authority' }),
    options,
  )

  const pair = await issueServerCertificate(authority, {
    commonName: 'bench',
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    validForMs: 3_600_000,
  })

  const files = ['cert.pem', 'key.pem', 'ca.pem'].map((name) => join(directory, name))
  const texts = [pair.certificatePem, pair.privateKeyPem, authority.certificatePem]
  for (const [index, file] of files.entries()) await writeFile(file, texts[index]!, { mode: 0o600 })
  return { authority: authority.certificatePem, files }
}

/** All threads together, as the scheduler has counted: the clock ticks of others are too coarse. */
async function cpuMicrosecondsOf(pid: number): Promise<number> {
  const threads = await readdir(`/proc/${pid}/task`)
  const read = (id: string) => readFile(`/proc/${pid}/task/${id}/schedstat`, 'utf8')
  const texts = await Promise.all(threads.map(read))
  return texts.reduce((sum, text) => sum + Number(text.split(' ')[0]), 0) / 1_000
}
