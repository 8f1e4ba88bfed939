/** The job that keeps a backup open: the reader serves its disks, and a VM reads their files. */
import { randomUUID } from 'node:crypto'
import { glob, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { parseBrowseRequest } from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import { sleep } from '@keelson/shared/runtime'
import type { RelayedFileMessage } from '../../../reconcile/index.ts'
import type { JobContext } from '../context.ts'
import { runReader } from '../reader/index.ts'
import { type Answer, createFileServer, type OpenDisks } from './files.ts'
import { findFilesystems } from './filesystems.ts'
import { startGuestfish } from './guestfish.ts'
import { buildAppliance, guestfishCommand, SOCKET_IN_SANDBOX } from './sandbox.ts'

const IDLE_MS = 10 * 60_000
/** An open backup delays the deletions in its repository. */
const LONGEST_MS = 12 * 3_600_000
const RETRY_MS = 1_000

/** The reader process while it serves the disks. */
interface DiskServer extends AsyncDisposable {
  readonly socket: string
  readonly disks: readonly string[]
  /** Why a read has failed since the last call, if one has. */
  takeFailure(): Error | undefined
}

/** Removes what the sessions of a killed agent have left. Their processes have ended with it. */
export async function removeBrowseSockets(directory: string): Promise<void> {
  for await (const name of glob('*.nbd', { cwd: directory })) await rm(join(directory, name))
}

/** Answers the coordinator's requests until none has come for ten minutes. */
export async function browseBackup(
  target: BackupTargetAccess,
  task: BackupTask<'Browse'>,
  context: JobContext,
): Promise<void> {
  const { onOpen, onProgress, signal, temporaryDirectory } = context
  onProgress('starting a VM to read the backup', 0, 0)

  const appliance = await buildAppliance(temporaryDirectory, signal)
  await using server = await serveDisks(target, task, context)
  await using vms = new AsyncDisposableStack()
  let current: OpenDisks | undefined

  async function open(): Promise<OpenDisks> {
    if (current?.fish.isRunning()) return current

    const fish = vms.use(await startGuestfish(await guestfishCommand(appliance, server.socket)))
    const stop = (): void => void fish[Symbol.asyncDispose]()
    signal.addEventListener('abort', stop)

    try {
      signal.throwIfAborted()

      for (const [index, disk] of server.disks.entries()) {
        const sectors = `blocksize:${task.largeSectorDisks.includes(disk) ? 4096 : 512}`
        const nbd = ['protocol:nbd', `server:unix:${SOCKET_IN_SANDBOX}`]
        await fish.run('add', String(index), 'readonly:true', 'format:raw', sectors, ...nbd)
      }

      await fish.run('launch')
      const filesystems = await findFilesystems(fish, server.disks)

      // A file system on a part that could not be read would be missing without a word.
      const failure = server.takeFailure()
      if (failure) throw failure

      current = { fish, filesystems }
      return current
    } catch (error) {
      stop()
      throw server.takeFailure() ?? error
    }
  }

  await open()
  onOpen()

  const serve = createFileServer(open, context.clock)
  await answerRequests(context, (json) => {
    server.takeFailure()
    return serve(parseBrowseRequest(json)).catch((error) =>
      Promise.reject(server.takeFailure() ?? error),
    )
  })
}

async function serveDisks(
  target: BackupTargetAccess,
  { backup, repository }: BackupTask<'Browse'>,
  { agentCommand, signal, temporaryDirectory }: JobContext,
): Promise<DiskServer> {
  const socket = join(temporaryDirectory, `${randomUUID().slice(0, 8)}.nbd`)
  const end = new AbortController()
  const started = Promise.withResolvers<readonly string[]>()
  let failure: Error | undefined
  let exit: Error | undefined

  async function follow(): Promise<void> {
    const request = { target, repository, backup, work: { type: 'Serve', socket } } as const
    const untilEnd = { agentCommand, signal: AbortSignal.any([signal, end.signal]) }
    for await (const event of runReader(request, untilEnd)) {
      if (event.type === 'Serving') started.resolve(event.disks)
      if (event.type === 'ReadFailed') failure ??= event.error
    }
  }

  const ended = follow()
    .catch((error: Error) => {
      exit = error
      started.reject(error)
    })
    .finally(() => rm(socket, { force: true }))

  return {
    socket,
    disks: await started.promise,
    takeFailure() {
      const taken = exit ?? failure
      failure = undefined
      return taken
    },
    async [Symbol.asyncDispose]() {
      end.abort()
      await ended
    },
  }
}

async function answerRequests(
  { clock, log, pollFiles, signal }: JobContext,
  serve: (json: string) => Promise<Answer>,
): Promise<void> {
  const endAt = clock.now() + LONGEST_MS
  let usedAt = clock.now()
  let answer: RelayedFileMessage | undefined

  while (clock.now() < Math.min(endAt, usedAt + IDLE_MS)) {
    signal.throwIfAborted()

    let request: RelayedFileMessage | undefined
    try {
      request = await pollFiles(answer, signal)
    } catch (error) {
      // The answer is sent again. The coordinator ignores one that it no longer waits for.
      log.debug({ err: error }, "cannot poll for the requests for a backup's files")
      await sleep(clock, RETRY_MS, signal)
      continue
    }

    answer = request && encode(request.id, await serve(request.json).catch(refusal))
    if (request) usedAt = clock.now()
  }
}

function refusal(error: unknown): Answer {
  const { code, details, message } = KeelsonError.from(error)
  return { error: { code, message, details: [...details] } }
}

function encode(id: string, { data = Buffer.alloc(0), ...fields }: Answer): RelayedFileMessage {
  return { id, json: JSON.stringify(fields), data }
}
