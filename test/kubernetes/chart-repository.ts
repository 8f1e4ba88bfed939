/** A local mirror that replaces a bundle's Helm repositories, OCI registries and Git repository. */
import { spawn } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { execute } from '../e2e/cluster.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { createRegistry, type Registry } from './chart-registry.ts'
import { kubernetesProgram } from './programs.ts'

export interface ChartRepository extends AsyncDisposable {
  /** For `--mirror`. */
  readonly address: string
  readonly registry: Registry
}

/** Serves charts: directories, or files of a chart by their path. `git` is a repository. */
export async function startChartRepository(
  charts: readonly (string | { readonly name: string; readonly files: Record<string, string> })[],
  git?: string,
): Promise<ChartRepository> {
  const temporary = await temporaryDirectory()
  const packed = join(temporary.path, 'packed')
  const helm = await kubernetesProgram('helm')
  const environment = { HOME: temporary.path, PATH: '/usr/bin:/bin' }
  for (const chart of charts) {
    const directory = typeof chart === 'string' ? chart : join(temporary.path, chart.name)
    if (typeof chart !== 'string') {
      const metadata = { apiVersion: 'v2', name: chart.name, version: '1.0.0' }
      await mkdir(join(directory, 'crds'), { recursive: true })
      await mkdir(join(directory, 'templates'), { recursive: true })

      for (const [path, text] of Object.entries({
        'Chart.yaml': stringify(metadata),
        ...chart.files,
      })) {
        await writeFile(join(directory, path), text)
      }
    }

    const { code, stderr } = await execute(
      helm,
      ['package', directory, '--destination', packed],
      environment,
    )
    if (code !== 0) throw new Error(stderr)
  }

  const { code, stderr } = await execute(helm, ['repo', 'index', packed], environment)
  if (code !== 0) throw new Error(stderr)

  const registry = createRegistry()
  const { entries } = parse(await readFile(join(packed, 'index.yaml'), 'utf8'))
  for (const name of Object.keys(entries)) {
    for (const { urls, version } of entries[name]) {
      registry.add(name, version, await readFile(join(packed, urls[0])))
    }
  }

  const server = createServer((request, response) => {
    if (request.url?.startsWith('/v2/')) return registry.serve(request.url, response)
    if (git && request.url?.includes('.git/')) return serveGit(git, request, response)

    // Every address of a bundle has the same charts below it.
    const file = request.url?.split('/').at(-1) ?? ''
    readFile(join(packed, file)).then(
      (content) => response.end(content),
      () => response.writeHead(404).end(),
    )
  })

  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  const { port } = server.address() as AddressInfo
  return {
    address: `http://127.0.0.1:${port}`,
    registry,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections()
      server.close()
      await temporary[Symbol.asyncDispose]()
    },
  }
}

/** Answers a clone over Git's smart HTTP protocol. */
function serveGit(repository: string, request: IncomingMessage, response: ServerResponse): void {
  const isListing = request.method === 'GET'
  const type = isListing ? 'advertisement' : 'result'
  response.setHeader('Content-Type', `application/x-git-upload-pack-${type}`)
  if (isListing) response.write('001e# service=git-upload-pack\n0000')

  const args = ['upload-pack', '--stateless-rpc', ...(isListing ? ['--advertise-refs'] : [])]
  const git = spawn('git', [...args, repository], { stdio: ['pipe', 'pipe', 'inherit'] })
  request.pipe(git.stdin).on('error', () => response.destroy())
  git.stdout.pipe(response)
}
