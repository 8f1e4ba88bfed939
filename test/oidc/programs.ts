/** Single sign-on with the real programs. */

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { startCluster } from '../programs/cluster.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** A coordinator, and a CLI whose context starts with an admin token. */
export interface Programs extends AsyncDisposable {
  readonly origin: string
  /** Returns stdout. */
  keelson(...args: readonly string[]): Promise<string>
  /** Runs `keelson login`, and passes the link that it prints to `approve`. */
  login(approve: (link: string) => Promise<unknown>): Promise<string>
}

/** Starts the programs in the directory `bin`. */
export async function startPrograms(bin: string = ROOT): Promise<Programs> {
  const cluster = await startCluster({ programs: bin })
  const env = { ...process.env, KEELSON_CONFIG: cluster.config }
  const stopped = new AbortController()
  const run = (args: readonly string[]) =>
    promisify(execFile)(join(bin, 'keelson'), [...args, '--timeout', '5m'], {
      env,
      signal: stopped.signal,
    })

  return {
    origin: `https://${cluster.servers[0]}`,
    keelson: async (...args) => (await run(args)).stdout,
    async login(approve) {
      const running = run(['login'])
      const link = Promise.withResolvers<string>()
      running.child.stderr!.on('data', (chunk: string) => {
        const found = /^ {2}(http\S+)\n/m.exec(chunk)
        if (found) link.resolve(found[1]!)
      })

      const [{ stdout }] = await Promise.all([running, link.promise.then(approve)])
      return stdout
    },
    async [Symbol.asyncDispose]() {
      stopped.abort()
      await cluster[Symbol.asyncDispose]()
    },
  }
}
