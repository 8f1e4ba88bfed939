/** A local chart repository that replaces all those that a bundle names. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { execute } from '../e2e/cluster.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { kubernetesProgram } from './programs.ts'

/** A running repository. */
export interface ChartRepository extends AsyncDisposable {
  /** For `--mirror`. */
  readonly address: string
}

/** Serves charts: directories, or files of a chart by their path. */
export async function startChartRepository(
  charts: readonly (string | { readonly name: string; readonly files: Record<string, string> })[],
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
      }))
        await writeFile(join(directory, path), text)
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
  const server = createServer((request, response) => {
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
    async [Symbol.asyncDispose]() {
      server.closeAllConnections()
      server.close()
      await temporary[Symbol.asyncDispose]()
    },
  }
}
