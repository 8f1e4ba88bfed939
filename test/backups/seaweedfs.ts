/** A real S3 server on the loopback interface. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import { freePort } from '@keelson/shared/testing'
import { AwsClient } from 'aws4fetch'
import { programPath } from './programs.ts'

/** A server with one bucket. */
export interface S3Server extends AsyncDisposable {
  /** A target in the bucket; `host` is the server's address as the client sees it. */
  target(prefix: string, host?: string): BackupTargetAccess
  put(path: string, body: Buffer): Promise<void>
}

const KEYS = { accessKeyId: 'test-access-key', secretAccessKey: 'test-secret-key' } as const

/** Resolves when the server accepts writes. */
export async function startSeaweedFs(): Promise<S3Server> {
  const weed = await programPath('weed')
  const directory = await mkdtemp(join(tmpdir(), 'keelson-s3-'))
  const port = await freePort()
  const args = ['--pdeathsig', 'KILL', weed, ...(await configure(directory, port))]
  const env = { PATH: process.env.PATH, HOME: directory, TMPDIR: directory }
  const server = spawn('setpriv', args, {
    cwd: directory,
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  })

  const closed = once(server, 'close')
  let log = ''
  server.stderr.on('data', (text) => {
    log = `${log}${text}`.slice(-4_000)
  })

  const client = new AwsClient({ ...KEYS, service: 's3', region: 'us-east-1', retries: 0 })

  async function put(path: string, data: Buffer): Promise<void> {
    const request = { method: 'PUT', body: new Uint8Array(data) }
    while (server.exitCode === null && server.signalCode === null) {
      const response = await client
        .fetch(`http://127.0.0.1:${port}/backups/${path}`, request)
        .catch(() => undefined)

      await response?.arrayBuffer()
      if (response?.ok || response?.status === 409) return

      await delay(200)
    }

    throw new Error(`SeaweedFS exited:\n${log}`)
  }

  await put('', Buffer.alloc(0))
  await put('ready', Buffer.alloc(4096))
  return {
    target: (prefix, host = '127.0.0.1') => ({
      ...KEYS,
      location: `http://${host}:${port}/backups/${prefix}`,
    }),
    put,
    async [Symbol.asyncDispose]() {
      server.kill('SIGKILL')
      await closed
      await rm(directory, { recursive: true })
    },
  }
}

async function configure(directory: string, port: number): Promise<string[]> {
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }]
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }]
  await writeFile(join(directory, 's3.json'), JSON.stringify({ identities }))

  const args = [
    'server',
    `-dir=${directory}`,
    '-ip=127.0.0.1',
    '-master.telemetry=false',
    '-master.volumeSizeLimitMB=256',
    '-volume.max=32',
    '-volume.minFreeSpace=100MiB',
    `-filer.localSocket=${directory}/filer.sock`,
    '-s3',
    '-s3.config=s3.json',
    `-s3.localSocket=${directory}/s3.sock`,
    '-s3.port.iceberg=0',
  ]

  for (const service of ['master', 'volume', 'filer', 's3']) {
    args.push(`-${service}.port=${service === 's3' ? port : await freePort()}`)
    args.push(`-${service}.port.grpc=${await freePort()}`)
  }

  return args
}
