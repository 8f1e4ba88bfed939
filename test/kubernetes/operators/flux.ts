/** Flux's source-controller and kustomize-controller. */
import { createHash } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { freePort } from '@keelson/shared/testing'
import { startContainer } from '../containers.ts'
import type { ControlPlane } from '../control-plane.ts'
import { publishedKinds } from '../published-kinds.ts'
import { suppliedPart } from './supplied-parts.ts'

/** Starts both controllers, whose kinds are installed first. */
export async function startFlux(kubernetes: ControlPlane): Promise<AsyncDisposable> {
  const { directory, kubeconfig, kubectl } = kubernetes
  const storage = join(directory, 'artifacts')
  await mkdir(storage)
  const address = `127.0.0.1:${await freePort()}`
  const start = async (operator: 'flux-kustomize' | 'flux-source', ...flags: string[]) => {
    await kubectl('apply', '--server-side', ...(await publishedKinds(operator)))
    const quiet = ['--metrics-addr', '127.0.0.1:0', '--health-addr', '127.0.0.1:0']
    return startContainer({
      program: suppliedPart(`${operator.replace('flux-', '')}-controller`),
      args: [...quiet, '--enable-leader-election=false', ...flags],
      environment: { KUBECONFIG: kubeconfig, RUNTIME_NAMESPACE: 'default', HOME: directory },
      log: join(directory, `${operator}.log`),
    })
  }
  const places = ['--storage-path', storage, '--storage-addr', address]
  const controllers = [
    await start('flux-source', ...places, '--storage-adv-addr', address),
    await start('flux-kustomize'),
  ]
  return {
    async [Symbol.asyncDispose]() {
      await Promise.all(controllers.map((controller) => controller.stop()))
    },
  }
}

/** A registry with one file as an artifact; its address for an OCIRepository, with the tag "v1". */
export async function startRegistry(text: string): Promise<AsyncDisposable & { address: string }> {
  const blobs = new Map<string, Buffer>()
  const add = (content: Buffer, mediaType: string) => {
    const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`
    blobs.set(digest, content)
    return { mediaType, digest, size: content.length }
  }
  const type = 'application/vnd.oci.image.manifest.v1+json'
  const manifest = add(
    Buffer.from(
      JSON.stringify({
        schemaVersion: 2,
        mediaType: type,
        config: add(Buffer.from('{}'), 'application/vnd.cncf.flux.config.v1+json'),
        layers: [
          add(
            gzipSync(archiveOf('platform.yaml', text)),
            'application/vnd.cncf.flux.content.v1.tar+gzip',
          ),
        ],
      }),
    ),
    type,
  )
  const server = createServer(({ method, url = '' }, response) => {
    const name = url.slice(url.lastIndexOf('/') + 1)
    const content = blobs.get(name === 'v1' ? manifest.digest : name)
    if (url === '/v2/') return response.end('{}')
    if (!content) return response.writeHead(404).end()
    const digest = name === 'v1' ? manifest.digest : name
    response.setHeader(
      'Content-Type',
      digest === manifest.digest ? type : 'application/octet-stream',
    )
    response.setHeader('Docker-Content-Digest', digest)
    response.setHeader('Content-Length', content.length)
    return response.end(method === 'HEAD' ? undefined : content)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    address: `oci://127.0.0.1:${(server.address() as AddressInfo).port}/platform`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections()
      server.close()
    },
  }
}

/** A tar archive with one file. */
function archiveOf(name: string, text: string): Buffer {
  const content = Buffer.from(text)
  const header = Buffer.alloc(512)
  const octal = (value: number, width: number) => `${value.toString(8).padStart(width - 1, '0')}\0`
  header.write(name, 0)
  header.write(octal(0o644, 8), 100)
  header.write(octal(0, 8), 108)
  header.write(octal(0, 8), 116)
  header.write(octal(content.length, 12), 124)
  header.write(octal(0, 12), 136)
  header.write('        0', 148)
  header.write('ustar\0' + '00', 257)
  header.write(
    octal(
      header.reduce((sum, byte) => sum + byte, 0),
      7,
    ),
    148,
  )
  const rest = Buffer.alloc((512 - (content.length % 512)) % 512)
  return Buffer.concat([header, content, rest, Buffer.alloc(1024)])
}
