/**
 * The DRBD driver in this process, the kernel it controls in a guest: commands, and the files they
 * read, travel to the guest, and its events come back.
 */
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner, LineStream } from '@keelson/shared/exec'
import type { DrbdHost } from '../../../agent/src/storage/drbd/index.ts'
import { profileOf } from '../../../agent/src/storage/drbd/versions.ts'
import type { GuestShells } from './shells.ts'

/** Runs tools in the guest; configurations of `stateDirectory` are there before each run. */
export function createRemoteRunner(shells: GuestShells, stateDirectory: string): CommandRunner {
  let uploaded = ''
  return {
    async run(command) {
      command.signal?.throwIfAborted()
      const startedAt = Date.now()
      const files = command.file === 'drbdadm' ? await uploadOf(stateDirectory) : uploaded
      const upload = files === uploaded ? '' : files
      uploaded = files
      const line = [command.file, ...command.args].map(quote).join(' ')
      const { exitCode, stdout, stderr } = await shells.sh(`${upload}${line}`)
      if ((command.acceptExitCodes ?? [0]).includes(exitCode))
        return { stdout, stderr, exitCode, durationMs: Date.now() - startedAt }
      throw failureOf(command, exitCode, stderr)
    },
  }
}

/** The guest as the driver sees its host. */
export function remoteHost(name: string, shells: GuestShells): DrbdHost {
  return {
    name,
    async prepare() {
      const module = await shells.ok('modprobe drbd && cat /sys/module/drbd/version')
      const tools = await shells.ok('drbdadm --version | sed -n s/^DRBDADM_VERSION=//p')
      return profileOf(module, tools)
    },
    async findHolders(devicePath) {
      const { stdout } = await shells.sh(`find /proc/[0-9]*/fd -lname ${quote(devicePath)}`)
      return [...stdout.matchAll(/^\/proc\/(\d+)/gm)].map(([, pid]) => `open by process ${pid}`)
    },
    follow: (args, onLine) => followRemotely(shells, args, onLine),
  }
}

async function followRemotely(
  shells: GuestShells,
  args: readonly string[],
  onLine: (line: string) => void,
): Promise<LineStream> {
  const ended = Promise.withResolvers<KeelsonError>()
  let rest = ''
  const onData = (data: string) => {
    const lines = (rest + data).split('\n')
    rest = lines.pop() ?? ''
    lines.forEach(onLine)
  }
  const onEnd = () => ended.resolve(new KeelsonError('UNAVAILABLE', 'drbdsetup has ended'))
  const stop = await shells.follow(`drbdsetup ${args.join(' ')}`, onData, onEnd)
  return { ended: ended.promise, stop }
}

async function uploadOf(directory: string): Promise<string> {
  const files = (await readdir(directory)).filter((file) => /\.(conf|res|draft)$/.test(file))
  const writes = files.map(async (file) => {
    const path = join(directory, file)
    const text = await readFile(path, 'utf8')
    return `mkdir -p ${quote(dirname(path))}; printf %s ${quote(text)} >${quote(path)}\n`
  })
  return (await Promise.all(writes)).join('')
}

function failureOf(command: Command, exitCode: number, stderr: string): KeelsonError {
  const line = `command: ${[command.file, ...command.args].join(' ')}`
  const details = [line, ...stderr.split('\n').filter((text) => text !== '')]
  const message = `${command.file} exited with ${exitCode}`
  return new KeelsonError(command.failureCode ?? 'UNKNOWN', message, { details })
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
