/** What `talos init` needs on the workstation: its programs, images and a registry. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { vi } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { startContainer } from '../../kubernetes/containers.ts'
import { runCommand } from '../../kubernetes/node/command.ts'
import { saveImage } from '../../kubernetes/node/images.ts'
import { kubernetesProgram } from '../../kubernetes/programs.ts'
import { until } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'

const DEPLOY = join(import.meta.dirname, '../../../deploy')

/** A real registry without TLS. */
export interface InitTools extends AsyncDisposable {
  /** "127.0.0.1:port". */
  readonly registry: string
}

/** Puts `directory/bin` and the real programs on the PATH, and fills `directory/dist`. */
export async function startInitTools(directory: string): Promise<InitTools> {
  installTools(['test/talos/init'])
  const programs = [
    await runCommand(join(import.meta.dirname, '../get-talosctl'), []),
    await kubernetesProgram('helm'),
    await kubernetesProgram('kubectl'),
  ]

  vi.stubEnv('PATH', [join(directory, 'bin'), ...programs.map(dirname), process.env.PATH].join(':'))

  await writeArtifacts(join(directory, 'dist'))

  const registry = `127.0.0.1:${await freePort()}`
  const config = join(directory, 'registry.yaml')
  await writeFile(config, `{ version: 0.1, http: { addr: "${registry}" }, storage: inmemory }`)

  const server = startContainer({
    program: 'docker-registry',
    args: ['serve', config],
    environment: {},
    log: join(directory, 'registry.log'),
  })

  await until('the registry', () => fetch(`http://${registry}/v2/`).catch(() => undefined))

  return { registry, [Symbol.asyncDispose]: () => server.stop() }
}

/** In place of `make image`, which takes minutes: the real chart, and images with only BusyBox. */
async function writeArtifacts(dist: string): Promise<void> {
  await mkdir(dist)

  for (const name of ['keelson-coordinator', 'keelson-agent']) {
    await saveImage(join(dist, `${name}.oci.tar`), { name })
  }

  const chart = join(dist, `keelson-${manifest.version}.chart.tgz`)
  const rename = '--transform=s/^kubernetes/keelson/'
  await runCommand('tar', ['-czf', chart, '-C', DEPLOY, rename, 'kubernetes'])
}
